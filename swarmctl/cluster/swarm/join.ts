import type { Command } from 'commander';
import type { Info, NodeObject, Swarm } from '../../../common/api/docker/objects.ts';
import { parseAvailability } from '../../options/parse.ts';
import { type Context, print } from '../../output/context.ts';

const DEFAULT_LISTEN = '0.0.0.0:2377';

export interface JoinFlags {
  listenAddr: string;
  advertiseAddr?: string;
  dataPathAddr?: string;
  availability: string;
}

export type Role = 'worker' | 'manager';

export function addAddressOptions(command: Command): Command {
  return command
    .option(
      '--advertise-addr <address>',
      'address advertised to other nodes: IP, interface or IP:PORT',
    )
    .option('--data-path-addr <address>', 'IP or interface for overlay network traffic')
    .option('--listen-addr <address>', 'manager listen address', DEFAULT_LISTEN)
    .option(
      '--availability <state>',
      'scheduling availability: active, pause or drain',
      parseAvailability,
      'active',
    );
}

export async function printJoinCommand(context: Context, role: Role): Promise<void> {
  const info = await context.api.get<Info>('/info');
  const node = await context.api.get<NodeObject>(`/nodes/${info.Swarm.NodeID}`);
  const token = tokenOf(await context.api.get<Swarm>('/swarm'), role);
  print(context, `To add a ${role} to this swarm, run the following command:\n`);
  print(context, `    swarmctl join --token ${token} ${node.ManagerStatus?.Addr ?? ''}`);
}

export function tokenOf(swarm: Swarm, role: Role): string {
  return role === 'worker' ? swarm.JoinTokens.Worker : swarm.JoinTokens.Manager;
}

import { type Command, InvalidArgumentError } from 'commander';
import type { Info, NodeObject, Swarm } from '../../../common/docker/api-types.ts';
import { capitalize } from '../../../common/text.ts';
import { type Context, print } from '../../context.ts';
import { collectCsv, parseAvailability, parseCount } from '../../options/parse.ts';
import { printVersionWarnings } from '../../output/version-warnings.ts';
import {
  addSpecOptions,
  changesDataPath,
  emptySpec,
  printUnlockKey,
  requireDataPath,
  specOf,
  updateSwarm,
  withFiles,
} from '../../swarm/spec.ts';
import { confirmRemoval } from '../node-removal.ts';

const DEFAULT_LISTEN = '0.0.0.0:2377';

export interface JoinFlags {
  listenAddr: string;
  advertiseAddr?: string;
  dataPathAddr?: string;
  availability: string;
}

/** Registered under `swarm` and at the top level. */
export function register(parent: Command, context: Context): void {
  addInit(parent, context);
  addJoin(parent, context);
  addJoinToken(parent, context);
  addLeave(parent, context);
}

function addInit(parent: Command, context: Context): void {
  const command = parent
    .command('init')
    .description('Create a swarm with this node as its first manager');
  addAddressOptions(command)
    .option(
      '--data-path-port <port>',
      'UDP port for VXLAN traffic, 1024 to 49151; 0 selects 4789',
      parseCount,
      0,
    )
    .option(
      '--default-addr-pool <cidr>',
      'address pool that network subnets are allocated from',
      collectCsv,
      [],
    )
    .option(
      '--default-addr-pool-mask-length <n>',
      'prefix length of IPv4 subnets allocated from the pool',
      parseCount,
      24,
    )
    .option('--force-new-cluster', 'recover from quorum loss by making this node the only manager');
  addSpecOptions(command).action(async (flags) => {
    if (changesDataPath(flags)) await requireDataPath(context);
    const body = {
      ListenAddr: flags.listenAddr,
      AdvertiseAddr: flags.advertiseAddr ?? '',
      DataPathAddr: flags.dataPathAddr ?? '',
      DataPathPort: flags.dataPathPort,
      ForceNewCluster: flags.forceNewCluster ?? false,
      // Beside this `false`, the one in the spec counts as unset.
      AutoLockManagers: flags.autolock === false ? undefined : (flags.autolock ?? false),
      Availability: givenAvailability(command),
      DefaultAddrPool: flags.defaultAddrPool,
      SubnetSize: flags.defaultAddrPoolMaskLength,
      Spec: specOf(await withFiles(flags), emptySpec()),
    };
    const id = await context.api.post<string>('/swarm/init', { body });
    print(context, `Swarm initialized: current node (${id}) is now a manager.\n`);
    await printJoinCommand(context, 'worker');
    print(
      context,
      "\nTo add a manager to this swarm, run 'swarmctl join-token manager' and follow the instructions.",
    );
    if (flags.autolock) await printUnlockKey(context);
  });
}

function addJoin(parent: Command, context: Context): void {
  const command = parent
    .command('join')
    .description('Join a swarm as a worker or a manager')
    .argument('<host:port>', 'address of a manager')
    .requiredOption('--token <token>', 'join token, from `swarmctl join-token`');
  addAddressOptions(command).action(
    async (remote: string, flags: JoinFlags & { token: string }) => {
      const body = {
        ListenAddr: flags.listenAddr,
        AdvertiseAddr: flags.advertiseAddr ?? '',
        DataPathAddr: flags.dataPathAddr ?? '',
        RemoteAddrs: [remote],
        JoinToken: flags.token,
        Availability: givenAvailability(command),
      };
      await context.api.post('/swarm/join', { body });
      const info = await context.api.get<Info>('/info');
      const role = info.Swarm.ControlAvailable ? 'manager' : 'worker';
      print(context, `This node joined a swarm as a ${role}.`);
      printVersionWarnings(context, info);
    },
  );
}

function addJoinToken(parent: Command, context: Context): void {
  parent
    .command('join-token')
    .description('Print the join command for a new node, or rotate its token')
    .argument('<worker|manager>', 'role of the joining node', parseRole)
    .option('-q, --quiet', 'print only the token')
    .option('--rotate', 'generate a new token and invalidate the old one')
    .action(async (role: Role, flags) => {
      if (flags.rotate) {
        await updateSwarm(context, (spec) => spec, { [`rotate${capitalize(role)}Token`]: true });
        if (!flags.quiet) print(context, `Successfully rotated ${role} join token.\n`);
      }
      if (flags.quiet) print(context, tokenOf(await context.api.get<Swarm>('/swarm'), role));
      else await printJoinCommand(context, role);
    });
}

function addLeave(parent: Command, context: Context): void {
  parent
    .command('leave')
    .description('Leave the swarm')
    .option('-f, --force', 'leave even if this node is a manager, ignoring warnings')
    .action(async (flags) => {
      await confirmRemoval(context, '/swarm/leave', flags);
      await context.api.post('/swarm/leave', { query: flags.force ? { force: 1 } : {} });
      print(context, 'Node left the swarm.');
    });
}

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

/** Not the default, which would change or contradict the availability of a member. */
function givenAvailability(command: Command): string {
  return command.getOptionValueSource('availability') === 'default'
    ? ''
    : command.getOptionValue('availability');
}

export async function printJoinCommand(context: Context, role: Role): Promise<void> {
  const info = await context.api.get<Info>('/info');
  const node = await context.api.get<NodeObject>(`/nodes/${info.Swarm.NodeID}`);
  const token = tokenOf(await context.api.get<Swarm>('/swarm'), role);
  print(context, `To add a ${role} to this swarm, run the following command:\n`);
  print(context, `    swarmctl join --token ${token} ${node.ManagerStatus?.Addr ?? ''}`);
}

type Role = 'worker' | 'manager';

function tokenOf(swarm: Swarm, role: Role): string {
  return role === 'worker' ? swarm.JoinTokens.Worker : swarm.JoinTokens.Manager;
}

function parseRole(value: string): Role {
  if (value === 'worker' || value === 'manager') return value;
  throw new InvalidArgumentError(`unknown role ${value}`);
}

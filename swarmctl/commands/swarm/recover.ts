import { createReadStream } from 'node:fs';
import { json } from 'node:stream/consumers';
import type { Command } from 'commander';
import type { Info, NodeObject } from '../../../common/api/docker/objects.ts';
import { CliError } from '../../base/cli-error.ts';
import type { BackupManifest } from '../../cluster/swarm/check-backup.ts';
import { checkBackup } from '../../cluster/swarm/check-backup.ts';
import { confirm, promptSecret } from '../../options/prompt.ts';
import { type Context, print } from '../../output/context.ts';
import { describeBackup } from './backup.ts';

interface RecoverFlags {
  listenAddr?: string;
  advertiseAddr?: string;
  dataPathAddr?: string;
  yes?: boolean;
}

const REVOCATIONS_UNDONE =
  'WARNING: nodes removed and join tokens rotated since the backup are valid again. Remove those nodes and rotate the tokens after the recovery.';

/** `swarm recover`: from a backup on a new machine, or from the manager that survived. */
export function register(swarm: Command, context: Context): void {
  swarm
    .command('recover')
    .description(
      "Recover the swarm as a single manager, from a backup or from this manager's state",
    )
    .argument('[backup]', "file written by `swarm backup` (default: this manager's state)")
    .option(
      '--advertise-addr <address>',
      'address advertised to other nodes: IP, interface or IP:PORT',
    )
    .option('--data-path-addr <address>', 'IP or interface for overlay network traffic')
    .option('--listen-addr <address>', 'manager listen address (default: the previous one)')
    .option('-y, --yes', 'do not prompt for confirmation')
    .action((file: string | undefined, flags: RecoverFlags) =>
      file === undefined ? fromLocalState(context, flags) : fromBackup(context, file, flags),
    );
}

async function fromBackup(context: Context, file: string, flags: RecoverFlags): Promise<void> {
  const { Swarm: swarm } = await context.api.get<Info>('/info');
  if (swarm.LocalNodeState !== 'inactive') {
    throw new CliError(
      'this node is part of a swarm: run `swarmctl leave` before recovering from a backup',
    );
  }
  const manifest = await checkBackup(file);
  print(context, 'This node becomes the only manager of the swarm in the backup:');
  for (const line of [...describeBackup(manifest), ...consequences(manifest, flags)]) {
    print(context, `  - ${line}`);
  }
  print(context, REVOCATIONS_UNDONE);
  await confirm(context, flags);
  const key = manifest.locked ? await promptSecret(context, 'Enter unlock key: ') : '';
  const answer = await context.api.upload(
    'POST',
    '/swarm/recover',
    createReadStream(file),
    {
      listenAddr: flags.listenAddr,
      advertiseAddr: flags.advertiseAddr,
      dataPathAddr: flags.dataPathAddr,
    },
    key ? { 'X-Swarm-Unlock-Key': key.trim() } : {},
  );
  printRecovered(context, (await json(answer)) as string);
}

function consequences({ membership, nodeId }: BackupManifest, flags: RecoverFlags): string[] {
  const others = membership.members.filter((member) => member.nodeId !== nodeId);
  const addr = flags.advertiseAddr ?? 'the address of this machine';
  return [
    `node ${nodeId} moves to ${addr}; its old machine must stay off`,
    ...others.map(
      (member) => `manager ${member.nodeId} (${member.addr}) is removed from the Raft cluster`,
    ),
    'changes made after the backup are lost; tasks still running on other nodes are reconciled',
    'the backup holds no volumes; tasks with local data start once the nodes have reported theirs',
    'workers reconnect automatically if a manager is at an address they know; on the others, run `swarmctl join` without leaving',
  ];
}

async function fromLocalState(context: Context, flags: RecoverFlags): Promise<void> {
  const { Swarm: swarm } = await context.api.get<Info>('/info');
  if (!swarm.ControlAvailable) throw new CliError(notManagerReason(swarm));
  const healthy = await context.api.get<NodeObject[]>('/nodes').catch(() => undefined);
  if (healthy) {
    print(
      context,
      'WARNING: this swarm has a leader and needs no recovery; the other managers would be cut off.',
    );
  }
  print(context, `This node (${swarm.NodeID}) becomes the only manager of its swarm:`);
  const addr = flags.advertiseAddr ?? swarm.NodeAddr;
  print(context, `  - its address is ${addr}`);
  for (const { NodeID, Addr } of swarm.RemoteManagers ?? []) {
    if (NodeID !== swarm.NodeID)
      print(context, `  - manager ${NodeID} (${Addr}) is removed from the Raft cluster`);
  }
  print(context, '  - every acknowledged write that reached this manager is kept');
  await confirm(context, flags);
  const body = {
    ForceNewCluster: true,
    ListenAddr: flags.listenAddr ?? '',
    AdvertiseAddr: flags.advertiseAddr ?? '',
    DataPathAddr: flags.dataPathAddr ?? '',
  };
  printRecovered(context, await context.api.post<string>('/swarm/init', { body }));
  const lost =
    'Lost managers that come back rejoin automatically and keep their labels; they do not need to leave first.';
  print(context, lost);
}

function notManagerReason({ LocalNodeState: state, Error: error }: Info['Swarm']): string {
  switch (state) {
    case 'inactive':
      return 'this node is not part of a swarm: specify a backup file to recover from';
    case 'locked':
      return 'this manager is locked: unlock it first, with `swarmctl swarm unlock`';
    default:
      return `this node is not an active manager: only managers store the swarm state${error ? `\n${error}` : ''}`;
  }
}

function printRecovered(context: Context, id: string): void {
  print(context, `Swarm recovered: current node (${id}) is its only manager.`);
  print(
    context,
    'Add managers with `swarmctl join-token manager`, and remove lost nodes with `swarmctl node rm`.',
  );
}

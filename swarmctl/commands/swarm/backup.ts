import { stat } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import type { Command } from 'commander';
import type { Info } from '../../../common/api/docker/objects.ts';
import { plural } from '../../../common/base/text.ts';
import { humanSize } from '../../../common/formats/units.ts';
import { CliError } from '../../base/cli-error.ts';
import { ApiError } from '../../client/client.ts';
import type { BackupManifest } from '../../cluster/swarm/check-backup.ts';
import { download } from '../../cluster/swarm/check-backup.ts';
import { checkFree } from '../../options/archive-files.ts';
import { type Context, describeError, print } from '../../output/context.ts';

interface BackupFlags {
  output?: string;
  local?: boolean;
  force?: boolean;
}

/** `swarm backup`: everything that `swarm recover` needs, in one file. */
export function register(swarm: Command, context: Context): void {
  swarm
    .command('backup')
    .description('Back up the swarm state from any running manager')
    .option('-o, --output <file>', 'output file (default: swarm-backup-<date>.tar)')
    .option(
      '--local',
      "back up this manager's local state; works without a leader, but may be stale",
    )
    .option('-f, --force', 'overwrite the file if it exists')
    .action((flags: BackupFlags) => backup(context, flags));
}

async function backup(context: Context, flags: BackupFlags): Promise<void> {
  const { SystemTime } = await context.api.get<Info & { SystemTime: string }>('/info');
  const path = flags.output ?? `swarm-backup-${stamp(SystemTime)}.tar`;
  await checkFree(path, flags.force ?? false);
  const manifest = await download(await source(context, flags), path);
  const { size } = await stat(path);
  print(context, `Saved and verified ${path} (${humanSize(size)}):`);
  for (const line of describeBackup(manifest)) print(context, `  ${line}`);
  context.err.write(
    'The backup holds no volumes: back up their data with `swarmctl volume export`.\n',
  );
  context.err.write(
    manifest.locked
      ? 'The backup is encrypted: recovery requires the current unlock key.\n'
      : 'The backup is not encrypted: anyone with this file can read every secret in the swarm. Enable --autolock to encrypt backups.\n',
  );
}

async function source(context: Context, { local }: BackupFlags): Promise<Readable> {
  try {
    const query = local ? { local: 1 } : {};
    return await context.api.stream('GET', '/swarm/backup', { query });
  } catch (error) {
    if (!(error instanceof ApiError) || !/does not have a leader/.test(error.message)) throw error;
    throw new CliError(
      `${describeError(error)}\nUse --local to back up this manager's local state.`,
    );
  }
}

/** A human-readable summary of a backup. */
export function describeBackup(manifest: BackupManifest): string[] {
  const { clusterId, nodeId, createdAt, index, objects } = manifest;
  const counts = Object.entries(objects)
    .filter(([kind, count]) => count > 0 && kind !== 'cluster')
    .map(([kind, count]) =>
      kind.endsWith('s') ? plural(count, `${kind} record`) : plural(count, kind),
    );
  return [
    `cluster ${clusterId}, from manager ${nodeId} at ${createdAt} (log index ${index})`,
    counts.join(', '),
  ];
}

/** The node's time, formatted for a file name. */
function stamp(time: string): string {
  return time.replace(/\.\d+/, '').replace(/[^0-9TZ]/g, '');
}

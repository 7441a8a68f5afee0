import { invalid } from '../../../../common/base/errors.ts';
import { safeCount } from '../../../../common/base/safe-count.ts';
import type { JobOptions } from '../../../../common/data/backups/snapshot.ts';
import { formatTags, type ResticSummary, type SnapshotTags } from './catalog.ts';
import type { Command } from './runner.ts';

/** `onProgress` is called only while restic reports some. */
export type TransferOptions = Pick<JobOptions, 'signal'> & Partial<JobOptions>;

export type BackupSummary = ResticSummary & { readonly snapshot_id: string };

export function backupArguments(tags: SnapshotTags, takenAtMs?: number): string[] {
  // --force reads every file: equal sizes and times do not prove equal content.
  const args = ['backup', '--json', '--force', '--no-cache', `--host=swarm-${tags.clusterId}`];
  if (takenAtMs !== undefined)
    args.push(`--time=${new Date(takenAtMs).toISOString().replace('T', ' ').replace('Z', '')}`);
  return [...args, ...formatTags(tags).map((tag) => `--tag=${tag}`)];
}

export function checkedId(id: string): string {
  if (/^[0-9a-f]{8,64}$/.test(id)) return id;
  throw invalid(`invalid backup ID ${JSON.stringify(id)}`);
}

export function transfer(
  args: readonly string[],
  { onProgress, signal }: TransferOptions,
  onSummary?: (summary: BackupSummary) => void,
): Command {
  const onLine = (line: string) => {
    if (!line.startsWith('{"message_type"') || !line.endsWith('}')) return;
    const message = JSON.parse(line);
    if (message.message_type === 'summary') onSummary?.(message);
    const { bytes_done, bytes_restored, total_bytes, total_bytes_processed } = message;
    const bytes = safeCount(bytes_done ?? bytes_restored ?? total_bytes_processed);
    onProgress?.({ step: 'transfer', bytes, totalBytes: Math.max(bytes, safeCount(total_bytes)) });
  };
  return { args, signal, onLine, isTransfer: true };
}

import type { BackupTargetObject } from '../../../common/api/data/backups.ts';
import { CliError } from '../../base/cli-error.ts';
import type { Context } from '../../output/context.ts';
import { naturalCompare } from '../../output/human.ts';

export function targetPath(name: string): string {
  return `/backup-targets/${encodeURIComponent(name)}`;
}

export async function listTargets({ api }: Context): Promise<BackupTargetObject[]> {
  const targets = await api.get<BackupTargetObject[]>('/backup-targets');
  return targets.sort((a, b) => naturalCompare(a.Name, b.Name));
}

export async function allTargetNames(context: Context): Promise<string[]> {
  const names = (await listTargets(context)).map(({ Name }) => Name);
  if (names.length > 0) return names;
  throw new CliError('there is no backup target: add one with `swarmctl backup target add`');
}

import { invalid, SwarmError } from '../../common/base/errors.ts';
import { groupBy } from '../../common/base/group-by.ts';
import type { StoredBackup } from '../../common/data/backups/stored-backup.ts';
import { RECOVERY_LIMITS } from '../../common/limits/recovery.ts';
import type { BundleHeader } from './bundle.ts';

const BACKUPS_SHOWN = 10;

/** Prefixes of IDs; empty for any. */
export interface StateChoice {
  readonly clusterId: string;
  readonly backupId: string;
}

/** The cluster backup to recover from. Never guesses among clusters. `backups` are newest first. */
export async function chooseState(
  backups: readonly StoredBackup[],
  { clusterId, backupId }: StateChoice,
  headerOf: (backup: StoredBackup) => Promise<BundleHeader>,
): Promise<StoredBackup> {
  if (backups.length === 0) {
    throw new SwarmError('SWM_NOT_FOUND', "the target has no backup of a cluster's state", {
      hint: 'To get its volumes back, create a swarm, add the target, and run "swarmctl backup restore".',
    });
  }
  const matches = backups.filter(
    (one) => one.clusterId.startsWith(clusterId) && one.id.startsWith(backupId),
  );
  const [latest, second] = matches;
  if (!latest) {
    const hint = `The latest are:${lines(backups.slice(0, BACKUPS_SHOWN).map(describe))}`;
    throw new SwarmError('SWM_NOT_FOUND', 'no cluster backup matches that ID', { hint });
  }
  if (backupId && second) throw invalid(`backup ID ${backupId} is ambiguous`);
  const clusters = [...groupBy(matches, (one) => one.clusterId).values()].flatMap(
    ([one]) => one ?? [],
  );
  if (clusters.length === 1) return latest;
  const described: string[] = [];
  for (const backup of clusters.slice(0, RECOVERY_LIMITS.clustersShown.max)) {
    const { hostname = 'unknown', parentId } = (await headerOf(backup).catch(() => {})) ?? {};
    const origin = parentId ? `, recovered from ${parentId}` : '';
    described.push(`${describe(backup)}, by manager ${hostname}${origin}`);
  }
  throw invalid(
    `the target has backups of ${clusters.length} clusters`,
    `Choose one with --from-cluster ID:${lines(described)}`,
  );
}

function describe({ clusterId, id, takenAtMs }: StoredBackup): string {
  return `cluster ${clusterId}: backup ${id.slice(0, 8)} of ${new Date(takenAtMs).toISOString()}`;
}

function lines(texts: readonly string[]): string {
  return texts.map((text) => `\n  ${text}`).join('');
}

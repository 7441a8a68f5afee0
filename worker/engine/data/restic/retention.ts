import type { Expiry } from '../../../../common/backups/jobs.ts';
import { groupBy } from '../../../../common/group-by.ts';
import type { Retention } from '../../../../proto/gen/swarm/protection.ts';
import { type CatalogEntry, isComplete, usableGroups } from './catalog.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** The period of a backup under each rule, in UTC. */
const PERIODS: Readonly<Record<keyof Retention, (entry: CatalogEntry) => number | string>> = {
  last: ({ snapshotId }) => snapshotId,
  hourly: ({ takenAtMs }) => Math.floor(takenAtMs / HOUR_MS),
  daily: ({ takenAtMs }) => Math.floor(takenAtMs / DAY_MS),
  // Weeks start on Monday, three days before the epoch.
  weekly: ({ takenAtMs }) => Math.floor((takenAtMs / DAY_MS + 3) / 7),
  monthly: ({ takenAtMs }) => new Date(takenAtMs).toISOString().slice(0, 7),
  yearly: ({ takenAtMs }) => new Date(takenAtMs).getUTCFullYear(),
};
const RULES = Object.keys(PERIODS) as (keyof Retention)[];

/** A new owner of a name must not expire the backups of the previous one. */
const seriesOf = ({ stack, volume }: CatalogEntry) => `${stack}/${volume}`;

/** The backups to remove. restic's own policies would count incomplete groups, and split others. */
export function expiredBackups(
  entries: readonly CatalogEntry[],
  { clusterId, keep, volumes }: Expiry,
  nowMs: number,
): CatalogEntry[] {
  if (!RULES.some((rule) => keep[rule] > 0)) return [];
  const names = new Set(volumes.length > 0 ? volumes : ['']);
  // A backup from the future, by a wrong clock, would displace all later ones.
  const own = entries.filter((entry) => entry.clusterId === clusterId && entry.takenAtMs <= nowMs);
  const complete = usableGroups(own).filter(isComplete);
  const series = groupBy(complete.flat(), seriesOf);
  const chosen = new Set([...series.values()].flatMap((backups) => retained(backups, keep, nowMs)));
  const kept = new Set(complete.filter((group) => group.some((each) => chosen.has(each))).flat());
  const isInScope = ({ group, volume }: CatalogEntry) =>
    [volume, ...group].every((name) => names.has(name));
  // A newer incomplete group may still be uploading.
  const isSuperseded = (entry: CatalogEntry) =>
    entry.takenAtMs < (series.get(seriesOf(entry))?.[0]?.takenAtMs ?? 0);
  return own.filter((entry) => isInScope(entry) && !kept.has(entry) && isSuperseded(entry));
}

/** The newest backup of each of the last periods that have one. */
function retained(
  newestFirst: readonly CatalogEntry[],
  keep: Retention,
  nowMs: number,
): CatalogEntry[] {
  return RULES.flatMap((rule) => {
    const periods = [...groupBy(newestFirst, PERIODS[rule]).values()].slice(0, keep[rule]);
    // The latest period's first backup stays for a day, or one taken after an accident would expire it.
    const first = periods[0]?.slice(-1).filter(({ takenAtMs }) => nowMs - takenAtMs < DAY_MS) ?? [];
    return [...periods.flatMap((period) => period.slice(0, 1)), ...first];
  });
}

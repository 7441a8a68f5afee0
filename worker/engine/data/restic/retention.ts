import { groupBy } from '../../../../common/base/group-by.ts';
import type { Expiry } from '../../../../common/data/backups/jobs.ts';
import { graceEndOf, hasPeriodRule } from '../../../../common/data/backups/retention.ts';
import type { CopyVersion } from '../../../../common/data/lineage.ts';
import { descends, isAsFull, wasEmptiedSince } from '../../../../common/data/lineage.ts';
import { BACKUP_LIMITS } from '../../../../common/limits/backups.ts';
import type { Retention } from '../../../../proto/gen/swarm/protection.ts';
import { type KeptCopy, KeptCopy_Reason as Reason } from '../../../../proto/gen/swarm/volumes.ts';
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

/** A new owner of a name must not expire the backups of the previous one, nor one node those of another. */
const seriesOf = ({ stack, volume, series = '' }: CatalogEntry) => `${stack}/${volume}/${series}`;

export interface Review {
  readonly expired: CatalogEntry[];
  /** What stays whatever the retention says. */
  readonly kept: KeptCopy[];
}

const UNKNOWN: CopyVersion = { dataId: '', generation: 0 };
const versionIn = ({ version }: CatalogEntry): CopyVersion => version ?? UNKNOWN;

/**
 * The only code that chooses backups to remove. One goes if a user named it, or if the retention has
 * passed it and a backup that stays descends from it. See docs/internals/volumes.md#lineage.
 */
export function reviewBackups(
  entries: readonly CatalogEntry[],
  expiry: Expiry,
  nowMs: number,
): Review {
  const { clusterId, volumes, named = [] } = expiry;
  const others = entries.filter(({ id }) => !named.includes(id));
  const due = new Set(pastRetention(others, expiry, nowMs));
  const own = others
    .filter(
      (entry) => entry.isWhole && entry.clusterId === clusterId && volumes.includes(entry.volume),
    )
    .sort((a, b) => b.takenAtMs - a.takenAtMs || b.storedAtMs - a.storedAtMs);
  const reasons = new Map(
    [...groupBy(own, seriesOf).values()].flatMap((series) => [
      ...irreplaceable(series, due, expiry),
    ]),
  );
  // A group is restored whole.
  const attemptOf = ({ snapshotId, attempt }: CatalogEntry) => `${snapshotId}/${attempt}`;
  const needed = new Set([...reasons.keys()].map(attemptOf));
  const isNeeded = (entry: CatalogEntry) => entry.isWhole && needed.has(attemptOf(entry));
  return {
    expired: entries.filter(
      (entry) => named.includes(entry.id) || (due.has(entry) && !isNeeded(entry)),
    ),
    kept: [...reasons].map(([{ volume, version, id }, reason]) => ({
      volume,
      reason,
      version,
      backupId: id,
    })),
  };
}

/** The backups of one series, newest first, that no other can stand in for. */
function* irreplaceable(
  series: readonly CatalogEntry[],
  due: ReadonlySet<CatalogEntry>,
  { dismissed = [], mayShrink = [] }: Expiry,
): Generator<[CatalogEntry, Reason]> {
  const volume = series[0]?.volume ?? '';
  const removed = (isEmptied: boolean) =>
    dismissed
      .filter((one) => one.volume === volume && (one.reason === Reason.EMPTIED) === isEmptied)
      .flatMap(({ version }) => version ?? []);
  const full = mayShrink.includes(volume) ? [] : lastFull(series, removed(true));
  const staying = [...removed(false), ...series.filter((one) => !due.has(one)).map(versionIn)];
  for (const entry of series) {
    if (full.includes(entry)) yield [entry, Reason.EMPTIED];
    else if (!due.has(entry) || isCovered(entry, staying)) continue;
    else yield [entry, entry.version?.lineage ? Reason.DIVERGED : Reason.UNKNOWN];
    staying.push(versionIn(entry));
  }
}

/** For each data ID, the fullest backup after which the volume was emptied. */
function lastFull(
  series: readonly CatalogEntry[],
  dismissed: readonly CopyVersion[],
): CatalogEntry[] {
  const fullest = new Map<string, CatalogEntry>();
  for (let at = series.length - 1; at > 0; at--) {
    const entry = series[at] as CatalogEntry;
    const version = versionIn(entry);
    const next = version.lineage && nextOf(series, at);
    if (!next || !wasEmptiedSince(versionIn(next), version) || isCovered(entry, dismissed))
      continue;
    const rival = fullest.get(version.dataId);
    if (!rival || isAsFull(version, versionIn(rival))) fullest.set(version.dataId, entry);
  }
  return [...fullest.values()];
}

/** The oldest of the newer backups that descends from the one at `at`. */
function nextOf(series: readonly CatalogEntry[], at: number): CatalogEntry | undefined {
  for (let index = at - 1; index >= 0; index--) {
    const entry = series[index] as CatalogEntry;
    if (isCovered(series[at] as CatalogEntry, [versionIn(entry)])) return entry;
  }
  return undefined;
}

function isCovered(entry: CatalogEntry, versions: readonly CopyVersion[]): boolean {
  return versions.some((version) => descends(version, versionIn(entry)) === 'yes');
}

/** restic's own policies would count incomplete groups, and split others. */
function pastRetention(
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

/** The backups of one series that stay. See docs/reference/backups.md#retention. */
function retained(
  newestFirst: readonly CatalogEntry[],
  keep: Retention,
  nowMs: number,
): CatalogEntry[] {
  const scheduled = newestFirst.filter(({ trigger }) => trigger === 'schedule');
  const recentManual = newestFirst
    .filter(({ trigger, takenAtMs }) => trigger !== 'schedule' && nowMs < graceEndOf(takenAtMs))
    .slice(0, hasPeriodRule(keep) ? BACKUP_LIMITS.manualBackups.max : keep.last);
  // The scheduled backups also count by themselves, so that a manual one displaces none of them.
  return [
    ...keptByRules(newestFirst, keep, nowMs),
    ...keptByRules(scheduled, keep, nowMs),
    ...recentManual,
  ];
}

/** The newest backup of each of the last periods that have one. */
function keptByRules(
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

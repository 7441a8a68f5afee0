// Turns a request to restore a stack into one run for each snapshot.

import type { Caller } from '../../../../../common/api/access/roles.ts';
import { conflict, failedPrecondition, invalid } from '../../../../../common/base/errors.ts';
import { groupBy } from '../../../../../common/base/group-by.ts';
import { truncatedList } from '../../../../../common/base/text.ts';
import { completeGroupOf } from '../../../../../common/data/backups/groups.ts';
import type { StoredBackup } from '../../../../../common/data/backups/stored-backup.ts';
import { formatDuration } from '../../../../../common/formats/duration.ts';
import { BACKUP_RUN_LIMITS } from '../../../../../common/limits/backup-runs.ts';
import { checkLimit } from '../../../../../common/limits/limit.ts';
import {
  type BackupRun,
  StartRestoreRequest,
  type StartStackRestoreRequest,
} from '../../../../../proto/gen/swarm/backups.ts';
import type { ReadTx } from '../../../../store/types.ts';
import { isOwnBackup, maySeeBackup } from '../../../backups/access.ts';
import { NoBackupError } from '../../../backups/other-targets.ts';
import { namesOf } from '../../../backups/records.ts';
import { skippedVolumesOf } from '../../../backups/stack-volumes.ts';
import { homesOf } from './placement.ts';
import { leftOut, planGroup } from './plan.ts';
import {
  type Destination,
  destinationFinder,
  policyTarget,
  type StackScope,
  stackScope,
} from './stack-scope.ts';

/** The backups of one target, newest first. */
export interface Listing {
  readonly target: string;
  readonly backups: readonly StoredBackup[];
}

interface Candidate extends StoredBackup {
  readonly target: string;
}

interface Choice {
  readonly backup: Candidate;
  readonly destination: Destination;
}

const NAMES_SHOWN = 10;
/** Backups that are further apart are unlikely to be of one `backup run`, or one scheduled time. */
const SPREAD_MAX_MS = 300_000;

/** The runs have no IDs yet. The first has the warnings about the whole stack. `caller` is undefined for an admin. */
export function planStackRestore(
  tx: ReadTx,
  request: StartStackRestoreRequest,
  listings: readonly Listing[],
  caller: Caller | undefined,
): BackupRun[] {
  const { stack, backupId, excluded, pinnedIds } = request;
  checkLimit(BACKUP_RUN_LIMITS.excluded, 'Exclude', excluded.length);
  checkLimit(BACKUP_RUN_LIMITS.batchVolumes, 'Pinned', pinnedIds.length);
  const all = listings.flatMap(({ target, backups }) => backups.map((one) => ({ ...one, target })));
  const targets = listings.map(({ target }) => target);
  const visible = all.filter((one) => !caller || maySeeBackup(tx, caller, one));
  const anchor = backupId ? findAnchor(request, visible, targets) : undefined;
  const candidates = rankCandidates(tx, visible, anchor);
  const scope = stackScope(tx, stack, candidates);
  const choices = choose(tx, request, scope, candidates, all);
  requireAsRequested(request, choices, anchor);
  if (choices.length === 0)
    throw new NoBackupError(
      'SWM_NOT_FOUND',
      `stack ${stack} has no backup to restore on ${targets.join(' or ')}`,
      {
        targets,
        ...(scope.destinations.length > 0
          ? { volumes: scope.destinations.map(({ volume }) => volume) }
          : { stack }),
        hint: `Another cluster's backup must be named by its ID. ${listHint(stack)}`,
      },
    );
  const omitted = omissions(tx, request, scope, choices, targets);
  checkLimit(BACKUP_RUN_LIMITS.batchVolumes, 'volumes', choices.length);
  const runs = [...groupBy(choices, (choice) => runKey(tx, choice)).values()].map((group) => {
    const { backup, destination } = group[0] as Choice;
    const { target } = backup;
    const one = StartRestoreRequest.fromPartial({
      target,
      backupId,
      nodeId: destination.nodeId ?? '',
    });
    const backups = group.map((choice) => choice.backup);
    return planGroup(tx, one, backups, candidates, caller);
  });
  const warnings = [...omitted, ...leftOut(tx, runs.flatMap(namesOf)), ...spreadWarnings(choices)];
  return runs.map((run, at) =>
    at > 0 ? run : { ...run, warnings: [...warnings, ...run.warnings] },
  );
}

/** The backup that the request names, whose time selects the others. */
function findAnchor(
  { stack, backupId }: StartStackRestoreRequest,
  backups: readonly Candidate[],
  targets: readonly string[],
): Candidate {
  const [anchor, ...others] = backups.filter(({ id }) => id.startsWith(backupId));
  const hint = listHint(stack);
  if (!anchor)
    throw new NoBackupError(
      'SWM_NOT_FOUND',
      `backup ${backupId} is not on ${targets.join(' or ')}`,
      { targets, idPrefix: backupId, hint },
    );
  if (others.some(({ id }) => id !== anchor.id))
    throw invalid(`backup ID ${backupId} is ambiguous`, hint);
  return anchor;
}

/** The backups of the anchor's cluster, the nearest in time first. Without one, this cluster's, newest first. */
function rankCandidates(
  tx: ReadTx,
  backups: readonly Candidate[],
  anchor: Candidate | undefined,
): Candidate[] {
  const isForeign = anchor && !isOwnBackup(tx, anchor);
  const rank = (one: Candidate): number => {
    if (!anchor) return -one.takenAtMs;
    return one === anchor ? -1 : Math.abs(one.takenAtMs - anchor.takenAtMs);
  };
  return backups
    .filter((one) => (isForeign ? one.clusterId === anchor.clusterId : isOwnBackup(tx, one)))
    .sort((a, b) => rank(a) - rank(b));
}

/** Gives each destination its first complete snapshot, which brings its other volumes along. */
function choose(
  tx: ReadTx,
  request: StartStackRestoreRequest,
  { destinations }: StackScope,
  candidates: readonly Candidate[],
  all: readonly Candidate[],
): Choice[] {
  const { stack, excluded, pinnedIds } = request;
  const destinationOf = destinationFinder(tx);
  const wanted = new Set(destinations.map(({ name }) => name));
  const volumes = new Set(destinations.map(({ volume }) => volume));
  const known = new Set([...wanted, ...volumes]);
  const snapshots = groupBy(all, ({ snapshotId }) => snapshotId);
  const chosen = new Map<string, Choice>();
  const isEligible = (backup: StoredBackup): boolean =>
    !chosen.has(destinationOf(backup).name) &&
    !isExcluded(request, destinationOf(backup)) &&
    (pinnedIds.length === 0 || pinnedIds.includes(backup.id));
  for (const candidate of candidates.filter(({ volume }) => volumes.has(volume))) {
    for (const name of candidate.group) known.add(name);
    if (!wanted.has(destinationOf(candidate).name) || !isEligible(candidate)) continue;
    const { target, snapshotId } = candidate;
    const group = completeGroupOf(snapshots.get(snapshotId) ?? [], candidate) ?? [];
    for (const backup of group.filter(isEligible)) {
      const destination = destinationOf(backup);
      chosen.set(destination.name, { backup: { ...backup, target }, destination });
    }
  }
  // A misspelled name would replace the volume that the user meant to keep.
  const unknown = excluded.find((name) => !known.has(name));
  if (unknown !== undefined)
    throw invalid(
      `cannot exclude ${JSON.stringify(unknown)}: stack ${stack} has no such volume to restore`,
      `Its volumes are: ${listOf(destinations) || 'none'}.`,
    );
  return [...chosen.values()].sort((a, b) => a.destination.name.localeCompare(b.destination.name));
}

function requireAsRequested(
  { stack, backupId, pinnedIds }: StartStackRestoreRequest,
  choices: readonly Choice[],
  anchor: Candidate | undefined,
): void {
  const ids = new Set(choices.map(({ backup }) => backup.id));
  if (pinnedIds.some((id) => !ids.has(id)))
    throw conflict(
      `the backups or volumes of stack ${stack} have changed since the plan was made`,
      'Nothing was changed. Start the restore again.',
    );
  if (anchor && !ids.has(anchor.id))
    throw failedPrecondition(
      `backup ${backupId} of ${anchor.volume} is incomplete, or its volume is not one to restore for stack ${stack}`,
      listHint(stack),
    );
}

/** Warns of the volumes that keep their data. Throws if a policy says that one should have a backup. */
function omissions(
  tx: ReadTx,
  request: StartStackRestoreRequest,
  { destinations, unused }: StackScope,
  choices: readonly Choice[],
  targets: readonly string[],
): string[] {
  const restored = new Set(choices.map(({ destination }) => destination.name));
  const isOmitted = (one: Destination): boolean =>
    !restored.has(one.name) && !isExcluded(request, one);
  const lacking = destinations.filter(isOmitted);
  const expected = lacking.filter(({ volume }) => policyTarget(tx, volume) !== undefined);
  if (expected.length > 0)
    throw new NoBackupError(
      'SWM_FAILED_PRECONDITION',
      `no complete backup of ${listOf(expected)} is on ${targets.join(' or ')}, despite a backup policy`,
      {
        targets,
        volumes: expected.map(({ volume }) => volume),
        hint: `Nothing was changed. To restore only the other volumes, add ${expected.map(({ name }) => `--exclude ${name}`).join(' ')}`,
      },
    );
  const unsupported = skippedVolumesOf(tx, request.stack).map((name) => ({ name, volume: name }));
  const warning = (reason: string, omitted: readonly Destination[]): string[] =>
    omitted.length > 0 ? [`not restored, ${reason}: ${listOf(omitted)}`] : [];
  return [
    ...warning(`for lack of a complete backup on ${targets.join(' or ')}`, lacking),
    ...warning('because the stack no longer uses them', unused.filter(isOmitted)),
    ...warning('because they are not plain volumes of this stack', unsupported.filter(isOmitted)),
  ];
}

function spreadWarnings(choices: readonly Choice[]): string[] {
  const byAge = choices.toSorted((a, b) => a.backup.takenAtMs - b.backup.takenAtMs);
  const [oldest, newest] = [byAge[0], byAge.at(-1)] as [Choice, Choice];
  const spreadMs = newest.backup.takenAtMs - oldest.backup.takenAtMs;
  if (spreadMs <= SPREAD_MAX_MS) return [];
  const spread = formatDuration(spreadMs - (spreadMs % 60_000));
  return [
    `the backup of ${oldest.destination.name} is ${spread} older than that of ${newest.destination.name}, so their data may not match`,
  ];
}

/** A run has one node, and the volumes of a snapshot may have moved apart. */
function runKey(tx: ReadTx, { backup, destination }: Choice): string {
  const nodeId = backup.series ? destination.nodeId : homesOf(tx, backup.volume)[0]?.nodeId;
  return [backup.target, backup.snapshotId, nodeId].join('/');
}

function isExcluded(
  { excluded }: StartStackRestoreRequest,
  { name, volume }: Destination,
): boolean {
  return excluded.includes(name) || excluded.includes(volume);
}

function listOf(destinations: readonly Destination[]): string {
  return truncatedList(destinations.map(({ name }) => name).sort(), NAMES_SHOWN);
}

function listHint(stack: string): string {
  return `"swarmctl backup ls --stack ${stack}" lists the backups.`;
}

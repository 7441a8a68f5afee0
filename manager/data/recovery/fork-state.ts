// Rewrites the state of a lost cluster into that of its successor. See docs/internals/backups.md#cluster-backups.

import type { Steps } from '../../../common/async/time-slices.ts';
import { newId } from '../../../common/base/ids.ts';
import type { Random } from '../../../common/base/random.ts';
import { LINEAGE_FEATURE_LEVEL } from '../../../common/data/lineage.ts';
import { RECOVERY_LIMITS } from '../../../common/limits/recovery.ts';
import {
  BackupRun,
  type BackupTargetSpec,
  BackupRun_Type as Type,
} from '../../../proto/gen/swarm/backups.ts';
import {
  type Cluster,
  type Node,
  type Task,
  UnrestoredVolume,
} from '../../../proto/gen/swarm/objects.ts';
import type { BackupPolicy, VolumeProtection } from '../../../proto/gen/swarm/protection.ts';
import {
  StackRevision_State as RevisionState,
  type Stack,
  StackFailure,
  Stack_State as State,
} from '../../../proto/gen/swarm/stacks.ts';
import type { Meta } from '../../../proto/gen/swarm/types.ts';
import { KeptCopy_Reason } from '../../../proto/gen/swarm/volumes.ts';
import { generateJoinToken, parseJoinToken } from '../../access/ca/index.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { policiesOf } from '../../model/volumes/copies/protection.ts';
import type { Table, Tables } from '../../store/table.ts';
import type { Kind, ObjectTypes } from '../../store/types.ts';
import { CommittedView } from '../../store/views.ts';
import { statusOnTarget } from '../backups/schedules/series.ts';
import type { Listing, Restore, VolumeChoice } from './choose-backups.ts';
import { forkTasks } from './fork-tasks.ts';
import { plannedCopies, unrestoredVolumes } from './unrestored.ts';

export interface Fork {
  readonly random: Random;
  readonly now: Date;
  /** The lost cluster. */
  readonly cluster: Cluster;
  readonly clusterId: string;
  readonly node: Node;
  /** The target with the cluster's backup, as it is reached now. */
  readonly target: Pick<BackupTargetSpec, 'address' | 'credentials'> & { readonly name: string };
  readonly listings: readonly Listing[];
  readonly volumes: VolumeChoice;
  readonly minNodes: number;
  /** The original lives on, so its copy sends no alerts and schedules no backups. */
  readonly isRehearsal: boolean;
  /** The user has accepted the loss of the volumes that the plan does not restore. */
  readonly acceptsLoss: boolean;
}

export function* forkState(tables: Tables, fork: Fork): Steps {
  const { now, volumes } = fork;
  const { version } = fork.cluster.meta ?? {};
  const meta: Meta = { version, specVersion: version, createdAt: now, updatedAt: now };
  const all = <K extends Kind>(table: Table<K>) => [...table.values()];
  const tasks: Task[][] = [];
  for (const service of tables.service.values()) {
    tasks.push(forkTasks(service, tables.task.find({ serviceId: service.id }), now));
    yield;
  }
  const runs = volumes.groups.map((group) => ({ ...restoreRun(group, fork), meta }));
  const restores = new Map(volumes.groups.flat().map((one) => [one.volume, one]));
  const protections = all(tables.protection).map((one) =>
    forkProtection(one, restores.get(one.id), fork),
  );
  const stacks = all(tables.stack).map(withoutRollout);
  const unrestored = bounded(unrestoredVolumes(new CommittedView(tables), volumes));
  const cluster = forkCluster(fork, [
    ...unrestored,
    ...plannedCopies(volumes).slice(0, RECOVERY_LIMITS.unrestored.max),
  ]);
  yield* replace(tables.task, tasks.flat());
  yield* replace(tables.cluster, [cluster]);
  yield* replace(tables.node, [{ ...fork.node, meta }]);
  yield* replace(tables.claim, volumes.claims);
  yield* replace(tables.backupRun, runs);
  yield* replace(tables.protection, protections);
  yield* replace(tables.stack, stacks);
  for (const target of all(tables.backupTarget)) {
    const spec = target.spec && forkTarget(target.spec, fork);
    const stateDigest = fork.isRehearsal ? undefined : target.stateDigest;
    tables.backupTarget.set({ ...target, spec, clusterBackups: undefined, stateDigest });
  }
  tables.move.clear();
  tables.hold.clear();
  if (!fork.isRehearsal) return;
  tables.webhook.clear();
  tables.alert.clear();
}

function* replace<K extends Kind>(table: Table<K>, objects: readonly ObjectTypes[K][]): Steps {
  table.clear();
  for (const object of objects) {
    table.set(object);
    yield;
  }
}

function forkCluster(fork: Fork, unrestored: UnrestoredVolume[]): Cluster {
  const { cluster, clusterId: id, listings, now, random } = fork;
  // The clock of a fresh machine may be behind.
  const lastAtMs = listings
    .flatMap(({ backups }) => backups)
    .filter(({ clusterId }) => clusterId === cluster.id)
    .reduce((last, { takenAtMs }) => Math.max(last, takenAtMs), now.getTime());
  const parent = {
    clusterId: cluster.id,
    forkedAt: new Date(lastAtMs),
    unrestored,
    isLossAccepted: fork.acceptsLoss,
  };
  const older = cluster.ancestors.map((one) => ({ ...one, unrestored: [] }));
  const { rootCa } = cluster;
  // The tokens may have been revoked since the backup.
  const token = () =>
    generateJoinToken(parseJoinToken(rootCa?.joinTokens?.worker ?? '').rootDigest, random);
  return {
    ...cluster,
    id,
    ancestors: [parent, ...older].slice(0, RECOVERY_LIMITS.ancestors.max),
    rootCa: rootCa && { ...rootCa, joinTokens: { worker: token(), manager: token() } },
    blacklistedCertificates: {},
    requiredFeatureLevel: Math.max(cluster.requiredFeatureLevel ?? 0, LINEAGE_FEATURE_LEVEL),
  };
}

function bounded(all: readonly UnrestoredVolume[]): UnrestoredVolume[] {
  const { max } = RECOVERY_LIMITS.unrestored;
  const rest = { volume: `${all.length - max} more`, reason: 'the plan has named them' };
  return [...all.slice(0, max), ...(all.length > max ? [UnrestoredVolume.fromPartial(rest)] : [])];
}

function restoreRun(group: readonly Restore[], { random, minNodes }: Fork): BackupRun {
  const [{ target = '', stack = '', copyOf = undefined } = {}] = group;
  return BackupRun.fromPartial({
    id: newId(random),
    type: Type.RESTORE,
    isRecovery: true,
    minNodes,
    copyOf,
    warnings: group.flatMap(({ notes, volume }) =>
      notes.map((note) => (group.length > 1 ? `${volume}: ${note}` : note)),
    ),
    target,
    stack: group.every((backup) => backup.stack === stack) ? stack : '',
    volumes: group.map((one) => ({
      name: one.volume,
      source: one.volume,
      backupId: one.id,
      stack: one.stack,
      lostClaimId: one.copyOf && one.lostClaim?.id,
    })),
    totalBytes: group.reduce((sum, { bytes }) => sum + bytes, 0),
  });
}

function forkTarget(spec: BackupTargetSpec, { target, isRehearsal }: Fork): BackupTargetSpec {
  const { address, credentials } = nameOf(spec) === target.name ? target : spec;
  const cluster = isRehearsal ? undefined : spec.cluster;
  return { ...spec, address, credentials, cluster };
}

function forkProtection(
  protection: VolumeProtection,
  restore: Restore | undefined,
  { isRehearsal }: Fork,
): VolumeProtection {
  const { backup } = policiesOf(protection);
  const manual: BackupPolicy | undefined = backup && { ...backup, schedule: '' };
  const assigned =
    isRehearsal && manual ? { ...protection.assigned, backup: manual } : protection.assigned;
  // The last full backup of an emptied volume is as important to the new cluster.
  const { target = backup?.target ?? '', kept = [] } = protection.backups ?? {};
  const full = kept.filter(({ reason }) => reason === KeptCopy_Reason.EMPTIED);
  // The stored time is that of the state, which may be older than the volume's last backup.
  const last = backup &&
    restore && { target: restore.target, lastSuccessAt: new Date(restore.takenAtMs) };
  const backups =
    full.length > 0 || last ? { ...statusOnTarget(target, last), kept: full } : undefined;
  return { ...protection, assigned, standby: undefined, backups };
}

export function isRollingOut({ state }: Stack): boolean {
  return state === State.DEPLOYING || state === State.ROLLING_BACK;
}

/** A rollout would time out while its volumes are restored, and might then roll back onto newer data. */
function withoutRollout(stack: Stack): Stack {
  if (!isRollingOut(stack)) return stack;
  const message = 'the cluster was recovered from a backup that was taken during this rollout';
  const revisions = stack.revisions.map((one) =>
    one.state === RevisionState.DEPLOYING ? { ...one, state: RevisionState.FAILED, message } : one,
  );
  const failures = [...stack.failures, StackFailure.fromPartial({ message })];
  return { ...stack, state: State.FAILED, revisions, failures };
}

// Why a task waits or has ended, as a code.

import type { Culprit } from '../../../common/api/health/findings.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskReason, TaskState } from '../../../proto/gen/swarm/types.ts';
import { legacyReason, legacySubject } from './legacy-reason.ts';
import { endedByItself, stateOf } from './tasks.ts';

const CULPRITS: Readonly<Record<TaskReason, Culprit>> = {
  [TaskReason.UNRECOGNIZED]: 'spec',
  [TaskReason.OTHER]: 'spec',
  [TaskReason.NO_NODE]: 'spec',
  [TaskReason.NO_ADDRESS]: 'spec',
  [TaskReason.AWAITING_PORT]: 'application',
  [TaskReason.AWAITING_DEPENDENCY]: 'platform',
  [TaskReason.FINISHING_REQUESTS]: 'application',
  [TaskReason.AWAITING_RESPONSE]: 'application',
  [TaskReason.AWAITING_CONTAINER]: 'platform',
  [TaskReason.RESTARTING]: 'application',
  [TaskReason.PAUSED]: 'spec',
  [TaskReason.BAD_RESPONSES]: 'application',
  [TaskReason.EXITED]: 'application',
  [TaskReason.STOPPED]: 'application',
  [TaskReason.OOM_KILLED]: 'application',
  [TaskReason.UNHEALTHY]: 'application',
  [TaskReason.HOOK_FAILED]: 'application',
  [TaskReason.LISTEN_TIMEOUT]: 'application',
  [TaskReason.SEED_CONFLICT]: 'application',
  [TaskReason.BAD_COMMAND]: 'spec',
  [TaskReason.MOUNT_FAILED]: 'spec',
  [TaskReason.PORT_IN_USE]: 'spec',
  [TaskReason.IMAGE_UNAVAILABLE]: 'spec',
  [TaskReason.CANARY_VOLUME]: 'spec',
  [TaskReason.UNSUPPORTED_PLATFORM]: 'spec',
  [TaskReason.HOST_REBOOTED]: 'platform',
  [TaskReason.RUNTIME_FAILED]: 'platform',
  [TaskReason.DISK_FULL]: 'platform',
  [TaskReason.REGISTRY_UNREACHABLE]: 'platform',
  [TaskReason.NETWORK_FAILED]: 'platform',
  [TaskReason.DATA_UNAVAILABLE]: 'platform',
  [TaskReason.NODE_LOST]: 'platform',
  [TaskReason.MISPLACED]: 'platform',
  [TaskReason.MISPLACED_PLATFORM]: 'platform',
  [TaskReason.HEALTH_UNKNOWN]: 'platform',
};

export function reasonOf({ status }: Task): TaskReason {
  return status ? (status.reason ?? legacyReason(status).reason) : TaskReason.OTHER;
}

/** The sidecar that the reason is about; empty for the main container. */
export function sidecarOf({ status }: Task): string {
  if (!status) return '';
  return status.reason === undefined ? legacyReason(status).sidecar : (status.sidecar ?? '');
}

/** The full network, the awaited service, or the awaited or paused container; empty for other reasons. */
export function subjectOf({ status }: Task): string {
  if (!status) return '';
  return status.reason === undefined ? legacySubject(status) : (status.subject ?? '');
}

export function culpritOf(task: Task): Culprit {
  // A later release may report a code that this one lacks.
  return CULPRITS[reasonOf(task)] ?? 'spec';
}

/** Only such an end uses a restart attempt, or counts against a release. */
export function isOwnFailure(task: Task): boolean {
  return endedByItself(task) && culpritOf(task) !== 'platform';
}

/** For a task in the state RUNNING: its node has taken it out of load balancing, to restart or stop it. */
export function isOutOfService({ status }: Task): boolean {
  return status?.reason === TaskReason.RESTARTING || status?.reason === TaskReason.UNHEALTHY;
}

export function isStoppedByUser({ status }: Task): boolean {
  return status?.reason === TaskReason.STOPPED;
}

/** The state COMPLETE alone proves no success: many programs exit with 0 on their stop signal. */
export function hasSucceeded(task: Task): boolean {
  return stateOf(task) === TaskState.COMPLETE && !isStoppedByUser(task);
}

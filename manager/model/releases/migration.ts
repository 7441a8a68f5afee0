// The record of a service that was never updated, or that a release before 0.5.0 wrote last.

import { isRouted } from '../../../common/edge/routed-ports.ts';
import { failedTaskIdOf, rollbackObstacleOf } from '../../../common/workloads/update-message.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import {
  Candidate_Phase as CandidatePhase,
  Candidate_Check as Check,
  type ReleaseRecord,
  type Rollout,
  Rollout_Kind as RolloutKind,
  Rollout_State as RolloutState,
} from '../../../proto/gen/swarm/releases.ts';
import {
  ResponseCheck_Phase as CheckPhase,
  UpdateStatus_UpdateState as UpdateState,
  type UpdateStatus,
} from '../../../proto/gen/swarm/types.ts';
import { imageOf } from '../specs/specs.ts';

/** A release without a spec is the previous spec. */
const SETTLED: ReleaseRecord = { earlier: {} };

/** `hasOldTasks`: its update has yet to begin, as that of a stopped service. */
export function migratedRecord(service: Service, hasOldTasks = false): ReleaseRecord {
  const { updateStatus: status, previousSpec, isRestart, stableEndpoint } = service;
  const isRelease = previousSpec !== undefined && !isRestart;
  const check = isRouted(previousSpec?.endpoint) ? Check.JUDGE : Check.NONE;
  if (!status?.state)
    return isRelease && hasOldTasks
      ? { candidate: { phase: CandidatePhase.PENDING, check } }
      : SETTLED;
  const rollout = migratedRollout(service, status);
  if (!isRelease || status.state > UpdateState.PAUSED) return { ...SETTLED, rollout };
  const holdsTargets = status.targetCheck && status.targetCheck.phase !== CheckPhase.PASSED;
  const open = stableEndpoint ? CandidatePhase.CANARY : CandidatePhase.CHECKING;
  const phase = status.state === UpdateState.PAUSED ? CandidatePhase.HELD : open;
  return { candidate: { phase, check, holdsTargets, failure: rollout.failure }, rollout };
}

function migratedRollout(
  { canaryStatus: canary, isRestart, stableEndpoint, spec }: Service,
  status: UpdateStatus,
): Rollout {
  const { message, startedAt, completedAt, keptTasks } = status;
  const isRollback = status.state >= UpdateState.ROLLBACK_STARTED;
  const state = status.state - (isRollback ? UpdateState.ROLLBACK_STARTED : UpdateState.UPDATING);
  const failure = {
    text: message.replace(/^\w+ (paused|rolled back):? /, ''),
    image: isRollback ? '' : imageOf(spec?.task),
    taskId: failedTaskIdOf(status),
    answer: status.targetCheck?.failure || undefined,
    obstacle: rollbackObstacleOf(status),
    isOfResponses: Boolean(status.targetCheck?.failure) || message.includes(': bad responses: '),
  };
  const hasFailed =
    state === RolloutState.PAUSED || (isRollback && (failure.taskId ?? failure.answer));
  const canaryAt = isRollback ? canary?.endedAt : canary?.startedAt;
  const forward = isRestart ? RolloutKind.RESTART : RolloutKind.UPDATE;
  return {
    kind: isRollback ? RolloutKind.ROLLBACK : forward,
    logicalTime: status.logicalTime ?? startedAt?.getTime() ?? 0,
    failure: hasFailed ? failure : undefined,
    canary: stableEndpoint || canaryAt?.getTime() === startedAt?.getTime() ? canary : undefined,
    ...{ state, message, startedAt, completedAt, keptTasks },
  };
}

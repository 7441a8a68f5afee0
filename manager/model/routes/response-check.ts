// Which tasks and updates have their HTTP responses compared with those of the old version.

import { isRouted } from '../../../common/edge/routed-ports.ts';
import { RESPONSE_TIMEOUT } from '../../../common/edge/routes/response-timeout.ts';
import { parseTimeout } from '../../../common/formats/timeout-label.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import {
  Candidate_Phase as CandidatePhase,
  Candidate_Check as Check,
} from '../../../proto/gen/swarm/releases.ts';
import {
  ResponseCheck_Phase as Phase,
  type ResponseCheck,
} from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { supportsLevel } from '../nodes/cluster-level.ts';
import { isRollingBack, isUpdating, openCandidate } from '../releases/facts.ts';
import { recordOf } from '../releases/record.ts';
import { listenTimeoutMs } from '../services/update-config.ts';
import { hasEnded, isRunning } from '../tasks/tasks.ts';
import { RESPONSE_TIMEOUT_MS, UNAVAILABLE_FACTOR } from '../thresholds.ts';
import { oneWriterVolumes } from '../volumes/local-volumes.ts';

export const RESPONSES_FEATURE_LEVEL = 4;

/** An older manager would drop the checks and the entry nodes' reports. */
export function judgesResponses(tx: ReadTx): boolean {
  return supportsLevel(tx, RESPONSES_FEATURE_LEVEL);
}

/** Undefined for a service without routed ports, or with the check turned off. */
export function newResponseCheck({ spec }: Service): ResponseCheck | undefined {
  const label = spec?.annotations?.labels[RESPONSE_TIMEOUT.key];
  const timeoutMs = parseTimeout(RESPONSE_TIMEOUT, label) ?? RESPONSE_TIMEOUT_MS;
  if (timeoutMs === 0 || !isRouted(spec?.endpoint)) return undefined;
  return { phase: Phase.PROBING, timeoutMs, holdsTraffic: false, failure: '' };
}

/** How long a new task may not listen, answer like a server that is starting, and answer wrongly. */
export type ProbeLimits = Readonly<Record<'closed' | 'starting' | 'wrong', number>>;

export function probeLimits(service: Service, task?: Task): ProbeLimits {
  const timeoutMs = newResponseCheck(service)?.timeoutMs ?? 0;
  const closed = listenTimeoutMs(service, task?.listenWait?.startupMs);
  const starting = Math.max(closed, UNAVAILABLE_FACTOR * timeoutMs);
  // The only writer of a volume may be migrating it.
  const isWriter = task && oneWriterVolumes(service).some(({ isWritable }) => isWritable);
  return { closed, starting, wrong: isWriter ? starting : timeoutMs };
}

/** How long a task's own checks may keep it STARTING, on top of the progress deadline. */
export function startWaitMs(service: Service, task: Task): number {
  const heldMs = task.responseCheck?.holdsTraffic ? probeLimits(service, task).starting : 0;
  return (task.listenWait?.timeoutMs ?? 0) + heldMs;
}

export function isUndecided(check: ResponseCheck | undefined): boolean {
  return check?.phase === Phase.PROBING || check?.phase === Phase.TRIAL;
}

/** It has not passed its check, so it replaces no task yet. */
export function isUnproven(task: Task): boolean {
  const { responseCheck: check } = task;
  return check !== undefined && check.phase !== Phase.PASSED && !hasEnded(task);
}

/** An update gives running tasks another target, which clients get only once the tasks have passed on it. */
export function awaitsTargetCheck(service: Service): boolean {
  const { candidate } = recordOf(service);
  return candidate?.holdsTargets === true && candidate.check === Check.JUDGE;
}

/** The candidate is not accepted before the leader's probe has passed it. */
export function awaitsProbe(service: Service): boolean {
  const candidate = openCandidate(service);
  if (candidate?.check !== Check.JUDGE || !newResponseCheck(service)) return false;
  return candidate.phase <= CandidatePhase.CHECKING || awaitsTargetCheck(service);
}

/** The task runs, and its update may yet fail for what it answers. */
export function isOnProbation(service: Service, task: Task): boolean {
  return isRunning(task) && (awaitsProbe(service) || isUnproven(task));
}

/** Whether entry nodes report what each of the service's tasks answers. */
export function reportsResponses(service: Service): boolean {
  return isUpdating(service) && !isRollingBack(service) && !!newResponseCheck(service);
}

// Which tasks are checked and how strictly, and what their answers mean for the release.

import { levelOf } from '../../../common/cluster/feature-level.ts';
import { isRouted } from '../../../common/edge/routed-ports.ts';
import { openedPorts } from '../../../common/workloads/tasks/listening.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import {
  Candidate_Check as Check,
  Rollout_Kind as RolloutKind,
  Rollout_State as RolloutState,
} from '../../../proto/gen/swarm/releases.ts';
import { ResponseCheck_Phase as CheckPhase } from '../../../proto/gen/swarm/types.ts';
import { listenStatusOf } from '../../model/listen-wait.ts';
import type { ReleaseEvent } from '../../model/releases/advance.ts';
import { isRejected, isUpdating, openCandidate, rolloutOf } from '../../model/releases/facts.ts';
import { recordOf, releasesOf } from '../../model/releases/record.ts';
import { entryStatus } from '../../model/routes/entry-status.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { requestFailures } from '../../model/routes/request-failures.ts';
import {
  awaitsProbe,
  awaitsTargetCheck,
  isUndecided,
  isUnproven,
  newResponseCheck,
  probeLimits,
  RESPONSES_FEATURE_LEVEL,
} from '../../model/routes/response-check.ts';
import { promotedCanary } from '../../model/services/canary.ts';
import { isOfThisUpdate, isOld } from '../../model/services/dirty.ts';
import { PROGRESS_DEADLINE_MS } from '../../model/services/update-config.ts';
import { runningTasks, servingOf } from '../../model/serving.ts';
import { hasEnded, isRunnable, isRunning } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';
import { lacksAnswers, provenTask, storedAnswers } from './comparisons.ts';
import type { ProbeCheck, ProbeVerdict } from './probe-check.ts';

export function awaitsVerdict(task: Task): boolean {
  return isUndecided(task.responseCheck) && isRunnable(task) && !hasEnded(task);
}

/** Without a candidate, a restart or a move is judged, and a return to the accepted release is not. */
export function checkOf(tx: ReadTx, service: Service, task: Task): Check {
  // An older agent would neither hold the task nor end it.
  const level = levelOf(tx.get('node', task.nodeId)?.description) ?? RESPONSES_FEATURE_LEVEL;
  if (level < RESPONSES_FEATURE_LEVEL || !newResponseCheck(service)) return Check.NONE;
  const { kind, state = RolloutState.DONE } = rolloutOf(service) ?? {};
  const isJudged =
    state === RolloutState.DONE || (kind === RolloutKind.RESTART && isUpdating(service));
  return (
    openCandidate(service)?.check ?? (isJudged && !isRejected(service) ? Check.JUDGE : Check.AWAIT)
  );
}

export function hasServingTask(tx: ReadTx, service: Service): boolean {
  return [...servingOf(tx, service).tasks].some(
    (task) => !task.canary && task.responseCheck?.phase !== CheckPhase.PROBING,
  );
}

/** One trial proves a release, and so does a canary. */
export function needsTrial(tx: ReadTx, service: Service, task: Task): boolean {
  if (task.canary || promotedCanary(service)) return false;
  const proven = provenTask(tx, service);
  return !proven || !isOfThisUpdate(service, proven);
}

export function isAskedInPlace(service: Service): boolean {
  return isRouted(service.spec?.endpoint) && (awaitsProbe(service) || lacksAnswers(service));
}

/** The running task that answers for the release, unless the check of a new task is going to. */
export function inPlaceSubject(tx: ReadTx, service: Service, now: number): Task | undefined {
  const tasks = runningTasks(tx, service).filter((task) => !isOld(tx, service, task));
  if (awaitsTargetCheck(service)) {
    const isLate = now - (rolloutOf(service)?.startedAt?.getTime() ?? 0) >= PROGRESS_DEADLINE_MS;
    return tasks.find(
      (task) => isLate || !listenStatusOf(task) || openedPorts(listenStatusOf(task)).length > 0,
    );
  }
  // A task that waits for its port without a deadline may never be asked.
  const isDue = (task: Task) =>
    awaitsVerdict(task) && (task.listenWait?.timeoutMs !== 0 || isRunning(task));
  const isChecked = tx.find('task', { serviceId: service.id }).some(isDue);
  return isChecked ? undefined : tasks.find((task) => !isUnproven(task));
}

/** A retry in place has no trial, and clients' requests may be what the release was rejected for. */
export function withClientFailures(
  tx: ReadTx,
  service: Service,
  probed: ProbeVerdict,
  elapsedMs: number,
): ProbeVerdict {
  if (probed.kind !== 'passed' || !recordOf(service).barrier) return probed;
  const entry = entryStatus(tx);
  const [fault] = routesOf(service.spec).flatMap(
    (route) => requestFailures(tx, entry, { route, service }) ?? [],
  );
  if (!fault) return probed;
  return {
    kind: elapsedMs < probeLimits(service).wrong ? 'pending' : 'failed',
    failure: fault.problem,
  };
}

export function passed(service: Service, { answers, warning }: ProbeCheck): ReleaseEvent {
  return { kind: 'pass', facts: { answers: storedAnswers(service, answers), warning } };
}

export function doubted(failure: string, isExposed: boolean): ReleaseEvent {
  return {
    kind: 'observe',
    facts: { doubt: failure || undefined, isExposed: failure ? isExposed : undefined },
  };
}

export function learned(service: Service, { baselines }: ProbeCheck): ReleaseEvent[] {
  // The answer of a task that is still starting must not excuse later releases.
  const settled = new Map([...baselines].filter(([, { limit }]) => !limit));
  const answers = storedAnswers({ ...service, spec: releasesOf(service).accepted.spec }, settled);
  return answers.answers.length > 0 ? [{ kind: 'learn', answers }] : [];
}

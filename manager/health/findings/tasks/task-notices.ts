// What agents and the orchestrator note in the status of a task that has not failed.

import type { Finding } from '../../../../common/api/health/findings.ts';
import { plural } from '../../../../common/base/text.ts';
import { formatDuration } from '../../../../common/formats/duration.ts';
import { advise } from '../../../../common/remedies/advise.ts';
import { containersIn, stopGraceMs } from '../../../../common/workloads/tasks/containers.ts';
import type { Service, Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskReason, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { rolloutOf } from '../../../model/releases/facts.ts';
import { raise } from '../../../model/specs/remedy-subject.ts';
import { reasonOf, subjectOf } from '../../../model/tasks/reason.ts';
import { stateOf, stateSince } from '../../../model/tasks/tasks.ts';
import { REQUESTS_CUT_SHOWN_MS, SLOW_START_MS } from '../../../model/thresholds.ts';
import type { Context } from '../context.ts';
import { serviceRef } from '../describe.ts';
import type { SlotProblem } from './slot-problem.ts';

/** For the current task of `slot`. */
export function noticeProblem(
  { now }: Context,
  slot: readonly Task[],
  task: Task,
): SlotProblem | undefined {
  const base = { task, since: stateSince(task) };
  const message = task.status?.message ?? '';
  if (reasonOf(task) === TaskReason.HEALTH_UNKNOWN) {
    return {
      ...base,
      kind: 'health-unknown',
      severity: 'warning',
      text: 'may be unhealthy: the container runtime cannot run the health check',
      details: [message],
      advice:
        'Check containerd, runc and the disk space on that node, and read "journalctl -u swarmd" there.',
    };
  }
  const isSlow = now - base.since >= SLOW_START_MS;
  const severity = isSlow ? 'warning' : 'info';
  if (reasonOf(task) === TaskReason.AWAITING_CONTAINER) {
    return {
      ...base,
      kind: 'awaiting-container',
      severity,
      text: `not running yet: ${message}`,
      details: [],
      advice: `It starts when that container has stopped. To stop it, run "swarmctl stop ${subjectOf(task)}" on that node.`,
    };
  }
  if (reasonOf(task) === TaskReason.RESTARTING) {
    return {
      ...base,
      kind: isSlow ? 'slow-start' : 'starting',
      severity,
      text: 'not ready yet: a user has restarted the container',
      details: [message],
      advice: isSlow ? 'Read its logs.' : '',
      culprit: 'application',
    };
  }
  // `servingOf` covers the running tasks of services.
  const isServiceRun = stateOf(task) === TaskState.RUNNING && !task.jobIteration;
  if (reasonOf(task) === TaskReason.PAUSED && !isServiceRun) {
    return {
      ...base,
      kind: 'task-paused',
      severity: 'warning',
      text: `cannot proceed: ${message}`,
      details: [],
      advice: `Run "swarmctl unpause ${subjectOf(task)}" on that node.`,
    };
  }
  if (reasonOf(task) !== TaskReason.AWAITING_DEPENDENCY || task.desiredState !== TaskState.READY)
    return undefined;
  const error = slot[slot.indexOf(task) - 1]?.status?.err;
  return {
    ...base,
    kind: 'awaiting-dependency',
    severity,
    text: `not running yet: ${message}`,
    details: error ? [`The previous task ended: ${error}`] : [],
    advice: `It starts when the dependency is ready, or at the timeout. See "swarmctl why ${subjectOf(task) || 'SERVICE'}".`,
  };
}

/** Counts from the start of the latest update, so that each deploy warns of its own. */
export function requestsCutFinding({ tx, now }: Context, service: Service): Finding | undefined {
  const from = Math.max(now - REQUESTS_CUT_SHOWN_MS, rolloutOf(service)?.startedAt?.getTime() ?? 0);
  const cutBy = (task: Task) => task.status?.container?.requestsCut ?? 0;
  const tasks = tx
    .find('task', { serviceId: service.id })
    .filter(
      (task) => cutBy(task) > 0 && stateOf(task) === TaskState.SHUTDOWN && stateSince(task) >= from,
    );
  const [first] = tasks.sort((a, b) => stateSince(a) - stateSince(b));
  if (!first) return undefined;
  const count = tasks.reduce((sum, task) => sum + cutBy(task), 0);
  const graceOf = (spec: Task['spec']) => Math.max(0, ...containersIn(spec).map(stopGraceMs));
  const [used, current] = [graceOf(first.spec), graceOf(service.spec?.task)];
  const object = serviceRef(service);
  return {
    kind: 'requests-cut',
    severity: 'warning',
    object,
    since: new Date(stateSince(first)).toISOString(),
    summary: `${plural(count, 'request')} in flight ${count === 1 ? 'was' : 'were'} cut when the stop grace period of ${formatDuration(used)} ended`,
    details: current > used ? [`The new tasks have ${formatDuration(current)}.`] : [],
    ...advise`To outlast the longest request, ${raise(service, 'stop-grace-period')}. It applies to new tasks.`,
  };
}

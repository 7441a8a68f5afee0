import type { Finding } from '../../../../common/api/health/findings.ts';
import { failedTaskIdOf, rollbackObstacleOf } from '../../../../common/workloads/update-message.ts';
import type { Service, Task } from '../../../../proto/gen/swarm/objects.ts';
import { Stack_State as StackState } from '../../../../proto/gen/swarm/stacks.ts';
import { UpdateStatus_UpdateState as UpdateState } from '../../../../proto/gen/swarm/types.ts';
import { isUpdatePaused, rolloutOf } from '../../../model/releases/facts.ts';
import { activeCanary, failedCanary } from '../../../model/services/canary.ts';
import { culpritOf } from '../../../model/tasks/reason.ts';
import { byAge, endedByItself } from '../../../model/tasks/tasks.ts';
import { ROLLED_BACK_ALERT_MS } from '../../../model/thresholds.ts';
import { stackOf } from '../../../store/index-keys.ts';
import type { Condition } from '../condition.ts';
import type { Context } from '../context.ts';
import { evidenceOf, serviceRef, timestamp } from '../describe.ts';
import { failureCause } from '../tasks/failure-cause.ts';

export function updateFinding(context: Context, service: Service): Condition | undefined {
  const { updateStatus: status } = service;
  if (!status) return undefined;
  // A canary has its own findings.
  if (activeCanary(service) || (failedCanary(service) && !isUpdatePaused(service)))
    return undefined;
  const object = serviceRef(service);
  const since = timestamp(status.startedAt?.getTime());
  const base = { object, since, details: [], advice: '', isMuted: isMuted(context, service) };
  switch (status.state) {
    case UpdateState.UPDATING:
      return { ...base, kind: 'updating', severity: 'info', summary: 'an update is in progress' };
    case UpdateState.PAUSED:
    case UpdateState.ROLLBACK_PAUSED: {
      const isRollback = status.state === UpdateState.ROLLBACK_PAUSED;
      const summary = `the ${isRollback ? 'rollback' : 'update'} is paused`;
      return {
        ...base,
        kind: 'update-paused',
        severity: 'error',
        summary,
        details: [status.message],
        advice: pauseAdvice(service, isRollback),
        ...blame(context, service, summary),
      };
    }
    case UpdateState.ROLLBACK_STARTED:
    case UpdateState.ROLLBACK_COMPLETED: {
      const isDone = status.state === UpdateState.ROLLBACK_COMPLETED;
      const summary = `the last update ${isDone ? 'was' : 'is being'} rolled back`;
      const finding = { ...base, kind: 'update-rolled-back', summary } as const;
      const cause = blame(context, service, summary);
      if (!cause) return { ...finding, severity: 'info' };
      const advice = 'The service has its previous spec. Fix the cause and update it again.';
      return { ...finding, ...cause, severity: 'warning', advice };
    }
    default:
      return undefined;
  }
}

function pauseAdvice(service: Service, isRollback: boolean): string {
  const { name } = serviceRef(service);
  const stack = stackOf('service', service);
  if (service.isRestart) {
    const command = stack ? `stack restart -p ${stack} ${name}` : `service update --force ${name}`;
    return `Fix the cause and run "swarmctl ${command}".`;
  }
  const canRollBack =
    !isRollback && service.previousSpec && !rollbackObstacleOf(service.updateStatus);
  const rollBack = canRollBack ? `, or run "swarmctl service rollback ${name}"` : '';
  return `Fix the cause and update the service again${rollBack}.`;
}

/** The alert of a stack's failed deploy stands for the updates of its services. */
function isMuted({ tx, now }: Context, service: Service): boolean {
  const { state, completedAt } = service.updateStatus ?? {};
  if (
    state === UpdateState.ROLLBACK_COMPLETED &&
    Math.abs(now - (completedAt?.getTime() ?? 0)) > ROLLED_BACK_ALERT_MS
  )
    return true;
  const name = stackOf('service', service);
  const [stack] = name ? tx.find('stack', { name }) : [];
  if (!stack || stack.state === StackState.DEPLOYED) return false;
  return stack.state !== StackState.ROLLED_BACK || stack.failures.length > 0;
}

function blame(
  context: Context,
  service: Service,
  summary: string,
): Pick<Finding, 'summary' | 'details' | 'task' | 'culprit'> | undefined {
  const targetFailure = rolloutOf(service)?.failure?.answer;
  if (targetFailure)
    return {
      summary: `${summary}: the tasks do not serve a changed route`,
      details: [targetFailure],
      culprit: 'spec',
    };
  const failed = failedTaskOf(context, service);
  if (!failed) return undefined;
  const task = evidenceOf(context.tx, failed);
  const stalled = failed.nodeId ? 'did not start in time' : 'could not be scheduled';
  const { text, details } = endedByItself(failed)
    ? failureCause(failed, service)
    : { text: stalled, details: task.error ? [task.error] : [] };
  const where = task.node ? ` on ${task.node}` : '';
  const obstacles = rollbackObstacleOf(service.updateStatus) ?? [];
  return {
    summary: `${summary}: task ${task.id.slice(0, 12)} (${task.name}${where}) ${text}`,
    details: details.concat(obstacles),
    culprit: culpritOf(failed),
    task,
  };
}

/**
 * The task that the status names. A crash loop pushes it out of the history, and the completed
 * rollback of an earlier release names none: then the first failure of the same spec stands in.
 */
function failedTaskOf({ tx }: Context, service: Service): Task | undefined {
  const { state } = service.updateStatus ?? {};
  const named = tx.get('task', failedTaskIdOf(service.updateStatus) ?? '');
  if (named) return named;
  const isPaused = state === UpdateState.PAUSED || state === UpdateState.ROLLBACK_PAUSED;
  const tasks = tx.find('task', { serviceId: service.id });
  const current = service.specVersion?.index ?? 0;
  const versionOf = (task: Task) => task.specVersion?.index ?? 0;
  // A rollback restores the older version, so the abandoned spec is the newest one.
  const newest = tasks.reduce((max, task) => Math.max(max, versionOf(task)), 0);
  if (!isPaused && newest <= current) return undefined;
  const version = isPaused ? current : newest;
  return tasks.filter((task) => versionOf(task) === version && endedByItself(task)).sort(byAge)[0];
}

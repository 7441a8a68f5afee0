import type { Finding } from '../../../../common/api/health/findings.ts';
import { advise } from '../../../../common/remedies/advise.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import {
  type Failure,
  Rollout_Kind as RolloutKind,
  Rollout_State as RolloutState,
} from '../../../../proto/gen/swarm/releases.ts';
import { Stack_State as StackState } from '../../../../proto/gen/swarm/stacks.ts';
import { isRejected, isUpdatePaused, rolloutOf } from '../../../model/releases/facts.ts';
import { recordOf } from '../../../model/releases/record.ts';
import { activeCanary, failedCanary } from '../../../model/services/canary.ts';
import { isOld } from '../../../model/services/dirty.ts';
import { type Serving, servingOf } from '../../../model/serving.ts';
import { operation } from '../../../model/specs/remedy-subject.ts';
import { culpritOf } from '../../../model/tasks/reason.ts';
import { endedByItself } from '../../../model/tasks/tasks.ts';
import { ROLLED_BACK_ALERT_MS } from '../../../model/thresholds.ts';
import { isDeployedSince } from '../../../stacks/revisions.ts';
import { stackOf } from '../../../store/index-keys.ts';
import { failureAdvice, responseAdvice } from '../../../workloads/services/release-advice.ts';
import type { Condition } from '../condition.ts';
import type { Context } from '../context.ts';
import { evidenceOf, serviceRef, timestamp } from '../describe.ts';
import { failureCause } from '../tasks/failure-cause.ts';
import { causeOf } from './describe-releases.ts';

export function updateFinding(
  context: Context,
  service: Service,
  serving: Serving = servingOf(context.tx, service),
): Condition | undefined {
  const { rollout, candidate } = recordOf(service);
  if (!rollout) return undefined;
  // A canary has its own findings.
  if (
    activeCanary(service) ||
    (failedCanary(service) && !isUpdatePaused(service) && !candidate?.isExposed)
  )
    return undefined;
  const { state, failure } = rollout;
  const isRollback = rollout.kind === RolloutKind.ROLLBACK;
  const object = serviceRef(service);
  const since = timestamp(rollout.startedAt?.getTime());
  const base = { object, since, details: [], advice: '', isMuted: isMuted(context, service) };
  if (state === RolloutState.PAUSED) {
    const summary = `the ${isRollback ? 'rollback' : 'update'} is paused`;
    const cause = failure ? blame(context, service, failure, summary) : { summary, details: [] };
    const details = [...cause.details, ...heldDetails(context, service, serving)];
    const advice = failureAdvice(service);
    return { ...base, ...cause, kind: 'update-paused', severity: 'error', details, ...advice };
  }
  if (isRollback) {
    const summary = `the last update ${state === RolloutState.DONE ? 'was' : 'is being'} rolled back`;
    const finding = { ...base, kind: 'update-rolled-back', summary } as const;
    if (!failure || isDeployedSince(context.tx, service, rollout.startedAt))
      return { ...finding, severity: 'info' };
    const advice = advise`The service has its previous spec. ${failureAdvice(service)}`;
    return {
      ...finding,
      ...blame(context, service, failure, summary),
      severity: 'warning',
      ...advice,
    };
  }
  // Tasks that do not listen yet have their own findings.
  if (candidate?.isExposed && serving.serves) {
    return {
      ...base,
      kind: 'release-failing',
      // Commands stop waiting for a lasting error, and the release may need all of its time.
      severity: 'warning',
      summary: `clients reach a release that has not passed its check: ${candidate.doubt}`,
      ...advise`Wait if it is starting or migrating data, or ${operation('roll-back', service)}. ${responseAdvice(service)}`,
    };
  }
  if (state === RolloutState.DONE) return undefined;
  const details = candidate?.doubt ? [candidate.doubt] : [];
  return {
    ...base,
    kind: 'updating',
    severity: 'info',
    summary: 'an update is in progress',
    details,
  };
}

/**
 * `serving.serves`, with what the response check knows. Undefined while only a release that was
 * rejected for its responses runs: no probe has asked it since.
 */
export function servesClients(
  { tx }: Context,
  service: Service,
  { serves, tasks }: Serving,
): boolean | undefined {
  const { candidate } = recordOf(service);
  if (!serves || !candidate) return serves;
  if (candidate.isExposed) return false;
  if (candidate.holdsTargets || !candidate.failure?.isOfResponses) return true;
  return [...tasks].some((task) => isOld(tx, service, task)) || undefined;
}

function heldDetails({ tx }: Context, service: Service, { tasks }: Serving): string[] {
  const { failure, holdsTargets } = recordOf(service).candidate ?? {};
  if (!failure || holdsTargets || tasks.size === 0) return [];
  const own = [...tasks].filter((task) => !isOld(tx, service, task)).length;
  if (own === tasks.size) return ['Only the rejected release runs.'];
  return [`Running tasks with the rejected release: ${own} of ${tasks.size}.`];
}

/** The alert of a stack's failed deploy stands for the updates of its services. */
function isMuted({ tx, now }: Context, service: Service): boolean {
  const { state, completedAt } = rolloutOf(service) ?? {};
  if (
    state === RolloutState.DONE &&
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
  failure: Failure,
  summary: string,
): Pick<Finding, 'summary' | 'details' | 'task' | 'culprit'> {
  const notes = [failure.obstacle ?? [], failure.loss ?? []].flat();
  if (failure.answer) {
    const isRetry = isRejected(service) && !recordOf(service).candidate?.holdsTargets;
    return {
      summary: `${summary}: the tasks do not serve a ${isRetry ? '' : 'changed '}route`,
      details: [failure.answer, ...notes],
      culprit: isRetry ? 'application' : 'spec',
    };
  }
  const failed = context.tx.get('task', failure.taskId ?? '');
  if (!failed) return { summary, details: [causeOf(failure), ...notes] };
  const task = evidenceOf(context.tx, failed);
  const stalled = failed.nodeId ? 'did not start in time' : 'could not be scheduled';
  const { text, details } = endedByItself(failed)
    ? failureCause(failed, service)
    : { text: stalled, details: task.error ? [task.error] : [] };
  const where = task.node ? ` on ${task.node}` : '';
  return {
    summary: `${summary}: task ${task.id.slice(0, 12)} (${task.name}${where}) ${text}`,
    details: details.concat(notes),
    culprit: culpritOf(failed),
    task,
  };
}

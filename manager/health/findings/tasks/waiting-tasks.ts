import { isRouted } from '../../../../common/edge/routed-ports.ts';
import { containersIn } from '../../../../common/workloads/tasks/containers.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskReason, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { createdAt } from '../../../model/meta.ts';
import { enlargeAdvice, findNetwork, isIngress } from '../../../model/networks/networks.ts';
import { jobObstacle } from '../../../model/services/job-exclusion.ts';
import { selfCheckAdvice } from '../../../model/specs/self-check.ts';
import { reasonOf } from '../../../model/tasks/reason.ts';
import { exhaustedNetworkOf } from '../../../model/tasks/task-addresses.ts';
import { stateOf } from '../../../model/tasks/tasks.ts';
import { SLOW_LISTEN_MS, SLOW_START_MS } from '../../../model/thresholds.ts';
import { holdAgainst } from '../../../model/volumes/holds.ts';
import { awaitingRestore, restoresOfTask } from '../../../model/volumes/restores.ts';
import { dataObstacleOf } from '../../../workloads/scheduler/filters/volumes.ts';
import { volumeAffinity } from '../../../workloads/scheduler/volume-affinity.ts';
import type { Context } from '../context.ts';
import { splitRemedy, stateName } from '../describe.ts';
import { obstacleAdvice } from '../last-resort.ts';
import { awaitedPortAdvice } from './port-advice.ts';
import type { SlotProblem } from './slot-problem.ts';

/** A task that the allocator or the scheduler has refused. */
export function unplacedProblem(context: Context, task: Task): SlotProblem {
  const { tx } = context;
  const error = task.status?.err ?? '';
  const base = { severity: 'error', task, since: createdAt(task), details: [] } as const;
  const full = exhaustedNetworkOf(task);
  if (full || stateOf(task) !== TaskState.PENDING) {
    const network = full && findNetwork(tx, full);
    return {
      ...base,
      kind: 'unallocated',
      text: `cannot get a network address: ${error}`,
      advice:
        network && isIngress(network)
          ? enlargeAdvice(network)
          : 'Free addresses on the network, or use one with a larger subnet.',
    };
  }
  const waitFor = (reason: string, kind: 'volume-held' | 'volume-unavailable'): SlotProblem => {
    const { problem, advice } = splitRemedy(reason);
    const severity = kind === 'volume-held' ? 'warning' : 'error';
    return { ...base, kind, severity, text: `must wait: ${problem}`, advice };
  };
  const restore = restoresOfTask(tx, task).find(({ copies }) => copies.length === 0);
  if (restore) {
    const kind = restore.run.error ? 'volume-unavailable' : 'volume-held';
    return waitFor(awaitingRestore(restore), kind);
  }
  const affinity = volumeAffinity(tx, task);
  const { obstacle, pins } = affinity;
  const [pin] = pins;
  const hold = holdAgainst(tx, task, pin?.nodeId ?? task.nodeId);
  if (hold) {
    return {
      ...base,
      kind: 'volume-held',
      severity: 'warning',
      text: `must wait: volume ${hold.volume} is held for ${hold.reason}`,
      advice: 'The wait ends by itself when that is over.',
    };
  }
  if (obstacle && obstacle === jobObstacle(tx, task)) return waitFor(obstacle, 'volume-held');
  const awaitsData =
    pin &&
    !affinity.fitsNoNode &&
    ![TaskReason.NO_NODE, TaskReason.NO_ADDRESS].includes(reasonOf(task));
  if (obstacle || awaitsData) {
    const cause = dataObstacleOf(affinity);
    const wait = waitFor(cause?.text ?? obstacle ?? error, 'volume-unavailable');
    return cause ? { ...wait, ...obstacleAdvice(cause, context.now) } : wait;
  }
  // The details and the advice are computed once for all such tasks of a service.
  const problem = { ...base, kind: 'unschedulable', advice: '' } as const;
  const replaced = task.replaces ? tx.get('task', task.replaces) : undefined;
  return replaced && stateOf(replaced) === TaskState.RUNNING
    ? { ...problem, severity: 'warning', text: `cannot move, and will keep running: ${error}` }
    : { ...problem, text: `cannot be scheduled: ${error}` };
}

export function startProblem({ tx, now }: Context, task: Task): SlotProblem {
  const since = createdAt(task);
  const isSlow = now - since >= SLOW_START_MS;
  const { text, advice } = startPhase(task);
  const message = task.status?.message ?? '';
  const service = tx.get('service', task.serviceId);
  if (service && reasonOf(task) === TaskReason.AWAITING_PORT) {
    return {
      kind: 'awaiting-port',
      severity: now - since >= SLOW_LISTEN_MS ? 'warning' : 'info',
      task,
      since,
      text: `not running yet: ${message}`,
      details: [],
      ...awaitedPortAdvice(task, service),
    };
  }
  const hasProgress = stateOf(task) === TaskState.PREPARING && message !== 'preparing';
  return {
    kind: isSlow ? 'slow-start' : 'starting',
    severity: isSlow ? 'warning' : 'info',
    task,
    since,
    text: `not running yet: ${text}`,
    details: hasProgress ? [message] : [],
    advice: isSlow ? advice : '',
    ...(service && stateOf(task) === TaskState.STARTING && selfCheckAdvice(task, service)),
    culprit: stateOf(task) === TaskState.STARTING ? 'application' : 'platform',
  };
}

function startPhase(task: Task): { text: string; advice: string } {
  const state = stateOf(task);
  if (state === TaskState.PREPARING) {
    return {
      text: 'pulling the image and creating the container',
      advice: 'If this makes no progress, check that the node reaches the registry.',
    };
  }
  if (reasonOf(task) === TaskReason.AWAITING_RESPONSE) {
    return {
      text: 'waiting until it answers its routes as well as the old version',
      advice:
        'Read its logs. The listen and response timeouts of the service set how long it may take.',
    };
  }
  if (state === TaskState.STARTING) return startingPhase(task);
  if (task.desiredState === TaskState.READY) {
    return { text: 'waiting for the previous task to stop, or for the restart delay', advice: '' };
  }
  return { text: stateName(task), advice: 'Check the nodes with "swarmctl why".' };
}

/** Only the node knows whether an image has a health check, so only one in the spec is named. */
function startingPhase({ spec, endpoint, status }: Task): { text: string; advice: string } {
  const inspect = `"swarmctl inspect ${status?.container?.containerId.slice(0, 12) || 'CONTAINER'}" on that node`;
  const hasCheck = containersIn(spec).some(
    ({ healthcheck }) => (healthcheck?.test[0] ?? 'NONE') !== 'NONE',
  );
  const kind = isRouted(endpoint?.spec) ? 'routed' : endpoint?.spec?.ports.length && 'published';
  const port = kind ? `, or for a ${kind} port to open` : '';
  return hasCheck
    ? {
        text: `waiting for the health check to pass${port}`,
        advice: `${inspect} shows the results under State.Health.`,
      }
    : {
        text: `waiting for the container to become ready${port}`,
        advice: `Read its logs. ${inspect} shows its state.`,
      };
}

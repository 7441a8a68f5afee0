import { listeningText } from '../../../common/workloads/tasks/listening.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../../store/types.ts';
import { listenStatusOf } from '../listen-wait.ts';
import { acceptsTasks } from '../nodes/nodes.ts';
import { isUpdatePaused } from '../releases/facts.ts';
import { isSleeping } from '../services/autoscale.ts';
import { isDirty } from '../services/dirty.ts';
import { type Fault, faultText, type Serving, startAdvice } from '../serving.ts';
import { replicasOf } from '../specs/modes.ts';
import { nameOf } from '../specs/specs.ts';
import { isOwnFailure } from '../tasks/reason.ts';
import { endedByItself, isRunnable, isUnplaced, stateSince } from '../tasks/tasks.ts';
import { NOT_LISTENING_MS, RECENT_EXIT_MS } from '../thresholds.ts';
import { failing, pending, type RouteFault } from './fault.ts';
import type { ServiceRoute } from './hosts.ts';
import { routedPortRemedy } from './port-remedy.ts';
import { targetOfTask } from './task-targets.ts';

export interface Backends {
  /** The tasks that answer the route's requests. */
  readonly ready: number;
  readonly fault?: RouteFault;
}

/** `serving` is that of the route's service. A redirect needs no task, nor does a sleeping service. */
export function backendsOf(
  tx: ReadTx,
  target: ServiceRoute,
  serving: Serving,
  now: number,
): Backends {
  const { route, service } = target;
  if (route.redirect || isSleeping(service)) return { ready: 0 };
  const portOf = (task: Task) => targetOfTask(target, task)?.port;
  const answers = (task: Task) => {
    const port = portOf(task);
    return (
      port !== undefined &&
      serving.tasks.has(task) &&
      !listenStatusOf(task)?.closed.includes(`${port}/tcp`)
    );
  };
  const ready = [...serving.tasks].filter(answers).length;
  if (ready > 0 && serving.serves) return { ready };
  const cause = serving.faults.find(({ task }) => portOf(task) === route.port && !answers(task));
  return { ready, fault: cause ? runningFault(target, cause, now) : noTaskFault(tx, service, now) };
}

function runningFault({ route, service }: ServiceRoute, fault: Fault, now: number): RouteFault {
  const subject = `a task of ${nameOf(service.spec)} is`;
  const status = fault.kind === 'not-listening' && listenStatusOf(fault.task);
  if (!status) return failing(`${subject} ${faultText(fault)}`, whyAdvice(service));
  const problem = `${subject} not listening on ${route.port}/tcp; ${listeningText(status)}`;
  const remedy = routedPortRemedy(service, route.port, status);
  const mayBeStarting = !remedy && now - stateSince(fault.task) < NOT_LISTENING_MS;
  return mayBeStarting ? pending(problem) : failing(problem, remedy ?? whyAdvice(service));
}

function noTaskFault(tx: ReadTx, service: Service, now: number): RouteFault {
  const name = nameOf(service.spec);
  if (service.stopped) return failing('the service is stopped', startAdvice(service));
  if (replicasOf(service.spec) === 0) {
    return failing('the service is scaled to 0', startAdvice(service));
  }
  return isStarting(tx, service, now)
    ? pending(`no task of ${name} is ready yet`)
    : failing(`no task of ${name} is ready`, whyAdvice(service));
}

function isStarting(tx: ReadTx, service: Service, now: number): boolean {
  if (isUpdatePaused(service)) return false;
  const tasks = tx
    .find('task', { serviceId: service.id })
    .filter((task) => !isDirty(service, task, tx.get('node', task.nodeId)));
  const exits = tasks.filter(endedByItself);
  if (exits.filter(isOwnFailure).some((task) => now - stateSince(task) < RECENT_EXIT_MS))
    return false;
  const wanted = tasks.filter(isRunnable);
  if (wanted.length > 0) return !wanted.every(isUnplaced);
  return exits.length === 0 && [...tx.all('node')].some((node) => acceptsTasks(service, node));
}

function whyAdvice({ spec }: Service): string {
  return `Run "swarmctl why ${nameOf(spec)}".`;
}

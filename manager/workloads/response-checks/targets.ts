// Which tasks a check asks, and how it reaches them.

import { dialPortsOf, routedPortsOf } from '../../../common/edge/routed-ports.ts';
import type { Route } from '../../../common/edge/routes/route.ts';
import { type RouteTarget, targetKey, targetOf } from '../../../common/edge/routes/target.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import { openedPorts } from '../../../common/workloads/tasks/listening.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { ResponseCheck_Phase as Phase } from '../../../proto/gen/swarm/types.ts';
import { listenStatusOf } from '../../model/listen-wait.ts';
import { isIngress } from '../../model/networks/networks.ts';
import { isDown } from '../../model/nodes/nodes.ts';
import { routesOf, type ServiceRoute } from '../../model/routes/hosts.ts';
import { targetOfTask } from '../../model/routes/task-targets.ts';
import { isDirty } from '../../model/services/dirty.ts';
import { byAge, isRunnable, isRunning } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';
import type { Subject } from './probe.ts';
import type { Comparison } from './probe-check.ts';

export function isOld(tx: ReadTx, service: Service, task: Task): boolean {
  return isDirty(service, task, tx.get('node', task.nodeId));
}

/** A running task of the new version that has passed its check. */
export function provenTask(tx: ReadTx, service: Service): Task | undefined {
  return runningTasks(tx, service).find(
    (task) => task.responseCheck?.phase === Phase.PASSED && !isOld(tx, service, task),
  );
}

/** With a task of the previous version, and with a proven new one, whose answers are accepted. */
export function taskComparisons(tx: ReadTx, service: Service, task: Task): Comparison[] {
  const { previousSpec: spec, previousSpecVersion: specVersion } = service;
  // The tasks of a failed release run too, and prove nothing.
  const isAccepted = (one: Task) => !spec || !isOld(tx, { ...service, spec, specVersion }, one);
  const olds = runningTasks(tx, service).filter(
    (one) => isOld(tx, service, one) && isAccepted(one),
  );
  const old = olds.find(({ slot }) => slot === task.slot) ?? olds[0];
  const proven = provenTask(tx, service);
  const oldPorts = routedPortsOf((spec ?? service.spec)?.endpoint);
  return probedRoutes(service)
    .slice(0, ROUTE_LIMITS.probedRoutes.max)
    .map((route) => {
      const asServed = (one: Task | undefined) =>
        one && subjectOf(one, route, targetOfTask({ route, service }, one));
      const controls = [old, proven].flatMap((one) => asServed(one) ?? []);
      const subject = asServed(task);
      // Without a predecessor, no listen timeout would notice a wrong port.
      const mustListen = !task.listenWait && !old && !oldPorts.includes(route.port);
      return { route, subject: subject && { ...subject, mustListen }, controls };
    });
}

/** One task, with each route's new target and with the one that its clients still get. */
export function targetComparisons(tx: ReadTx, service: Service): Comparison[] {
  const task = listeningTask(tx, service);
  const comparisons = probedRoutes(service).flatMap((route) => {
    const [wanted, held] = [targetOf(route), task && targetOfTask({ route, service }, task)];
    if (!task || !held || targetKey(held) === targetKey(wanted)) return [];
    const control = subjectOf(task, route, held);
    return { route, subject: subjectOf(task, route, wanted), controls: control ? [control] : [] };
  });
  return comparisons.slice(0, ROUTE_LIMITS.probedRoutes.max);
}

/** A running task that the service's spec does not replace. */
export function currentTask(tx: ReadTx, service: Service): Task | undefined {
  return runningTasks(tx, service).find((task) => !isOld(tx, service, task));
}

/** Like `currentTask`, but one that has opened a port, unless its agent does not tell. */
export function listeningTask(tx: ReadTx, service: Service): Task | undefined {
  return runningTasks(tx, service).find((task) => {
    const status = listenStatusOf(task);
    return !isOld(tx, service, task) && (!status || openedPorts(status).length > 0);
  });
}

/** One running task, as the route's clients reach it. */
export function servingSubject(tx: ReadTx, served: ServiceRoute): Subject | undefined {
  return runningTasks(tx, served.service)
    .map((task) => subjectOf(task, served.route, targetOfTask(served, task)))
    .find(Boolean);
}

function probedRoutes({ spec }: Service): Route[] {
  return routesOf(spec).filter(({ port }) => port > 0);
}

function runningTasks(tx: ReadTx, { id }: Service): Task[] {
  return tx
    .find('task', { serviceId: id })
    .filter((task) => isRunnable(task) && isRunning(task) && !isDown(tx.get('node', task.nodeId)))
    .sort(byAge);
}

function subjectOf(task: Task, route: Route, target: RouteTarget | undefined): Subject | undefined {
  const ingress = task.networks.find(({ network }) => network && isIngress(network));
  const address = ingress?.addresses.find((cidr) => !cidr.includes(':'))?.split('/')[0];
  const port = dialPortsOf(task.endpoint).find((one) => one.targetPort === target?.port)?.dialPort;
  if (!address || !port || !target) return undefined;
  return { address, port, route, target, isSecure: route.tls !== 'off' };
}

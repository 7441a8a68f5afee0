// Which tasks a check asks, and how it reaches them.

import { ROUTE_LIMITS } from '../../common/limits/routes.ts';
import { dialPortsOf } from '../../common/net/routed-ports.ts';
import type { Route } from '../../common/routes/route.ts';
import type { Service, Task } from '../../proto/gen/swarm/objects.ts';
import { ResponseCheck_Phase as Phase } from '../../proto/gen/swarm/types.ts';
import { isDirty } from '../model/dirty.ts';
import { isIngress } from '../model/networks.ts';
import { isDown } from '../model/nodes.ts';
import { claimOf, routesOf } from '../model/routes/hosts.ts';
import { counterpartOf, routesWithNewProtocol } from '../model/routes/response-check.ts';
import { byAge, isRunnable, isRunning } from '../model/tasks.ts';
import type { ReadTx } from '../store/types.ts';
import type { Target } from './probe.ts';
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
  const routes = routesOf(service.spec).filter(({ port }) => port > 0);
  return routes.slice(0, ROUTE_LIMITS.probedRoutes.max).map((route) => {
    const before = counterpartOf(route, service.previousSpec) ?? route;
    const controls = [
      old &&
        (targetOf(old, before) ?? targetOf(old, before, claimOf({ route, service }).previousPort)),
      proven && targetOf(proven, route),
    ].filter((control) => control !== undefined);
    return { route, subject: targetOf(task, route), controls };
  });
}

/** One task with both protocols. */
export function protocolComparisons(tx: ReadTx, service: Service): Comparison[] {
  const [task] = runningTasks(tx, service);
  const routes = routesWithNewProtocol(service).slice(0, ROUTE_LIMITS.probedRoutes.max);
  return routes.flatMap((route) => {
    const subject = task && targetOf(task, route);
    if (!subject) return [];
    return { route, subject, controls: [{ ...subject, route: { ...route, h2c: !route.h2c } }] };
  });
}

function runningTasks(tx: ReadTx, { id }: Service): Task[] {
  return tx
    .find('task', { serviceId: id })
    .filter((task) => isRunnable(task) && isRunning(task) && !isDown(tx.get('node', task.nodeId)))
    .sort(byAge);
}

function targetOf(task: Task, route: Route, routedPort = route.port): Target | undefined {
  const ingress = task.networks.find(({ network }) => network && isIngress(network));
  const address = ingress?.addresses.find((cidr) => !cidr.includes(':'))?.split('/')[0];
  const port = dialPortsOf(task.endpoint).find((one) => one.targetPort === routedPort)?.dialPort;
  return address && port ? { address, port, route, isSecure: route.tls !== 'off' } : undefined;
}

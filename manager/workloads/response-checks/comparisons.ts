// Which tasks a check asks, and how it reaches them.

import { dialPortsOf, routedPortsOf } from '../../../common/edge/routed-ports.ts';
import type { Route } from '../../../common/edge/routes/route.ts';
import { type RouteTarget, targetKey, targetOf } from '../../../common/edge/routes/target.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import {
  type AcceptedAnswers,
  Candidate_Check as Check,
} from '../../../proto/gen/swarm/releases.ts';
import { ResponseCheck_Phase as Phase } from '../../../proto/gen/swarm/types.ts';
import { isIngress } from '../../model/networks/networks.ts';
import { openCandidate } from '../../model/releases/facts.ts';
import { recordOf, releasesOf } from '../../model/releases/record.ts';
import { routesOf, type ServiceRoute } from '../../model/routes/hosts.ts';
import { awaitsProbe, isUnproven, newResponseCheck } from '../../model/routes/response-check.ts';
import { namesakeOf, replacedHost, targetOfTask } from '../../model/routes/task-targets.ts';
import { changesTasks, isOld } from '../../model/services/dirty.ts';
import { siblingsOf } from '../../model/services/slots.ts';
import { runningTasks } from '../../model/serving.ts';
import { isRunnable, isRunning } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';
import type { Subject } from './probe.ts';
import { type Answer, probeName } from './probe.ts';
import type { Comparison } from './probe-check.ts';

/** A running task of the new version that has passed its check. */
export function provenTask(tx: ReadTx, service: Service): Task | undefined {
  if (awaitsProbe(service)) return undefined;
  return runningTasks(tx, service).find(
    (task) => task.responseCheck?.phase === Phase.PASSED && !isOld(tx, service, task),
  );
}

/** With a task of the accepted release, and with a proven new one, whose answers are accepted. */
export function taskComparisons(tx: ReadTx, service: Service, task: Task): Comparison[] {
  const { spec } = releasesOf(service).accepted;
  // The tasks of a rejected release may run too, and excuse no candidate.
  const isAccepted = (one: Task) => {
    const restarted = spec?.task && { ...spec.task, forceUpdate: one.spec?.forceUpdate ?? 0 };
    const own = spec && { ...spec, task: restarted, endpoint: one.endpoint?.spec };
    return !isOld(tx, { ...service, spec: own, specVersion: undefined }, one);
  };
  const isJudged = openCandidate(service)?.check === Check.JUDGE;
  const isControl = (one: Task) =>
    !isJudged ||
    (isAccepted(one) && (isOld(tx, service, one) || !changesTasks(spec, service.spec)));
  const olds = runningTasks(tx, service).filter((one) => !isUnproven(one) && isControl(one));
  const old = olds.find(({ slot }) => slot === task.slot) ?? olds[0];
  const proven = provenTask(tx, service);
  const oldPorts = routedPortsOf((spec ?? service.spec)?.endpoint);
  return probedRoutes(service)
    .slice(0, ROUTE_LIMITS.probedRoutes.max)
    .map((route) => {
      const asServed = (one: Task | undefined) =>
        one && subjectOf(one, route, targetOfTask({ route, service }, one));
      const former = isJudged ? replacedHost(route, spec, service.spec) : undefined;
      // A forced update may have given the old task a target that was then rejected.
      const before = isJudged ? (former ?? namesakeOf(route, routesOf(spec))) : undefined;
      const control =
        old && before?.port ? subjectOf(old, former ?? route, targetOf(before)) : asServed(old);
      const controls = [control, asServed(proven)].filter((one) => one !== undefined);
      const subject = asServed(task);
      // Without a predecessor, no listen timeout would notice a wrong port.
      const mustListen = !task.listenWait && !old && !oldPorts.includes(route.port);
      return { route, former, subject: subject && { ...subject, mustListen }, controls };
    });
}

/** One task, with each route's new target and with the one that its clients still get. */
export function targetComparisons(service: Service, task: Task): Comparison[] {
  const comparisons = probedRoutes(service).flatMap((route) => {
    const [wanted, held] = [targetOf(route), targetOfTask({ route, service }, task)];
    if (!held || targetKey(held) === targetKey(wanted)) return [];
    const control = subjectOf(task, route, held);
    return { route, subject: subjectOf(task, route, wanted), controls: control ? [control] : [] };
  });
  return comparisons.slice(0, ROUTE_LIMITS.probedRoutes.max);
}

/** The service's last old task, while it stops for `task`. */
export function stoppingSubject(tx: ReadTx, service: Service, task: Task): Subject | undefined {
  const [route] = probedRoutes(service);
  const old = siblingsOf(tx, task).find((one) => !isRunnable(one) && isRunning(one));
  // A rejected release failed before it was told to stop.
  if (!route || !old || recordOf(service).barrier || runningTasks(tx, service).length > 0)
    return undefined;
  return subjectOf(old, route, targetOfTask({ route, service }, old));
}

/** One running task, as the route's clients reach it. */
export function servingSubject(tx: ReadTx, served: ServiceRoute): Subject | undefined {
  return runningTasks(tx, served.service)
    .map((task) => subjectOf(task, served.route, targetOfTask(served, task)))
    .find(Boolean);
}

/** For the record: the release may be stopped or asleep when the next is checked. */
export function storedAnswers(
  service: Service,
  known: ReadonlyMap<string, Answer>,
): AcceptedAnswers {
  const answers = probeNames(service).flatMap((route) => {
    const answer = known.get(route);
    return answer ? { route, grade: answer.grade, text: answer.text } : [];
  });
  return { answers };
}

/** A first or unchecked release, or a new route, has not been asked yet. */
export function lacksAnswers(service: Service): boolean {
  if (!newResponseCheck(service) || recordOf(service).candidate) return false;
  const known = new Set(service.acceptedAnswers?.answers.map(({ route }) => route));
  return probeNames(service).some((name) => !known.has(name));
}

function probeNames(service: Service): string[] {
  return probedRoutes(service).slice(0, ROUTE_LIMITS.probedRoutes.max).map(probeName);
}

export function probedRoutes({ spec }: Service): Route[] {
  return routesOf(spec).filter(({ port }) => port > 0);
}

export function subjectOf(
  task: Task,
  route: Route,
  target: RouteTarget | undefined,
): Subject | undefined {
  const ingress = task.networks.find(({ network }) => network && isIngress(network));
  const address = ingress?.addresses.find((cidr) => !cidr.includes(':'))?.split('/')[0];
  const port = dialPortsOf(task.endpoint).find((one) => one.targetPort === target?.port)?.dialPort;
  if (!address || !port || !target) return undefined;
  return { address, port, route, target, isSecure: route.tls !== 'off' };
}

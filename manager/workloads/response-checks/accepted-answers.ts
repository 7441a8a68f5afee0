// The answers of a service's accepted version are stored, since it may be stopped or asleep when the next is checked.

import { isDeepStrictEqual } from 'node:util';
import { isRouted } from '../../../common/edge/routed-ports.ts';
import { routeName } from '../../../common/edge/routes/route.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { judgesResponses, newResponseCheck } from '../../model/routes/response-check.ts';
import { scalesToZero } from '../../model/services/autoscale.ts';
import { isRunnable, isRunning } from '../../model/tasks/tasks.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';
import type { Answer } from './probe.ts';
import { isOld } from './targets.ts';

/** `service` itself if nothing changes. */
export function withAnswers(service: Service, byRoute: ReadonlyMap<string, Answer>): Service {
  const answers = routesOf(service.spec)
    .map(routeName)
    .flatMap((route) => {
      const answer = byRoute.get(route);
      return answer ? { route, grade: answer.grade, text: answer.text } : [];
    })
    .slice(0, ROUTE_LIMITS.probedRoutes.max);
  const isSame =
    answers.length === 0 || isDeepStrictEqual(answers, service.acceptedAnswers?.answers);
  return isSame ? service : { ...service, acceptedAnswers: { answers } };
}

/** A first version has no check, and one that sleeps or is stopped cannot be asked when its successor comes. */
export function lacksAnswers(tx: ReadTx, service: Service): boolean {
  if (service.acceptedAnswers || !isRouted(service.spec?.endpoint)) return false;
  const mayRest = scalesToZero(service.spec) || Boolean(stackOf('service', service));
  return mayRest && newResponseCheck(service) !== undefined && judgesResponses(tx);
}

export function canTellAnswers(tx: ReadTx, task: Task): boolean {
  if (!isRunning(task) || !isRunnable(task) || task.responseCheck || task.canary) return false;
  const service = tx.get('service', task.serviceId);
  return service !== undefined && lacksAnswers(tx, service) && !isOld(tx, service, task);
}

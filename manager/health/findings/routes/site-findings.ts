// What the leader's requests to routes have found. Only a diagnosis that asks for them has any.

import type { Finding, ObjectRef } from '../../../../common/api/health/findings.ts';
import { advise, sentences } from '../../../../common/remedies/advise.ts';
import type { Remedy, RouteChange } from '../../../../common/remedies/remedy.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import type { SiteAnswer } from '../../../../proto/gen/swarm/stacks.ts';
import { failingDependencies } from '../../../model/dependencies.ts';
import { backendsOf } from '../../../model/routes/backends.ts';
import type { ServiceRoute } from '../../../model/routes/hosts.ts';
import { logsCommand } from '../../../model/routes/request-failures.ts';
import { servingOf } from '../../../model/serving.ts';
import { operation, remedySubject } from '../../../model/specs/remedy-subject.ts';
import { siteRoutes } from '../../../stacks/site/ask.ts';
import type { Regression } from '../../../stacks/site/baseline.ts';
import { regressionOf } from '../../../stacks/site/baseline.ts';
import { answerText, migrationAdvice, regressionText } from '../../../stacks/site/describe.ts';
import type { ReadTx } from '../../../store/types.ts';
import { GRADES, probeName, rankOf } from '../../../workloads/response-checks/probe.ts';
import type { Context } from '../context.ts';
import { serviceRef } from '../describe.ts';
import type { Target } from '../resolve-target.ts';

/** The IDs of the services whose routes the diagnosis of `target` requests. */
export function probedServices(tx: ReadTx, target: Target | undefined): string[] {
  return [...new Set(siteRoutes(tx, servicesOf(tx, target)).map(({ service }) => service.id))];
}

function servicesOf(tx: ReadTx, target: Target | undefined): readonly Service[] {
  if (!target) return tx.find('service', { hasRoutes: true });
  if (target.type === 'stack') return tx.find('service', { stack: target.name });
  if (target.type === 'host') return tx.find('service', { routeHost: target.routedHost });
  return target.type === 'service' ? [target.service] : [];
}

/** A route without a ready task has other findings. */
export function siteFinding(
  { tx, now, answers }: Context,
  served: ServiceRoute,
  object: ObjectRef,
): Finding | undefined {
  const { route, service } = served;
  const answer = answers?.find(
    (one) => one.serviceId === service.id && one.route === probeName(route),
  );
  if (!answer || backendsOf(tx, served, servingOf(tx, service), now).fault) return undefined;
  const finding = answerFinding(tx, served, answer, regressionOf(tx, answer));
  return finding && { ...finding, object };
}

/** Many applications have no page at their root, so a 404 counts only as a regression. */
export function answerFinding(
  tx: ReadTx,
  served: ServiceRoute,
  answer: SiteAnswer,
  regression: Regression | undefined,
): Finding | undefined {
  const isError = rankOf(answer) > GRADES.missing;
  if (!isError && !regression) return undefined;
  const { route, service } = served;
  const subject = remedySubject(service);
  const change = (to: RouteChange): Remedy => ({
    action: 'change-routes',
    service: subject,
    routes: [route],
    to,
  });
  const base = { kind: 'route-probe-failed', object: serviceRef(service) } as const;
  const outage = { severity: 'error', serving: false } as const;
  if (answer.protocol) {
    const isTls = answer.protocol === 'https';
    return {
      ...base,
      ...outage,
      summary: `${answerText(answer)}: port ${route.port} ${isTls ? 'speaks only' : 'does not speak'} TLS`,
      details: [],
      ...sentences(change({ protocol: isTls ? 'https' : 'http' })),
    };
  }
  const details = dependencyDetails(tx, service);
  const elsewhere = advise`If that answer is intended, have another path checked: ${change({ check: 'PATH' })}.`;
  return {
    ...base,
    ...(isError && regression ? outage : { severity: 'warning' }),
    summary: regression ? regressionText(regression) : answerText(answer),
    details,
    ...(details.length > 0
      ? advise`Start or repair that service first.`
      : sentences(
          `See ${logsCommand(service)}.`,
          regression &&
            (answer.mayBeStarting
              ? advise`If it still uses the address of a service that was created anew, ${operation('restart', service)}.`
              : migrationAdvice(tx, service)),
          elsewhere,
        )),
  };
}

export function dependencyDetails(tx: ReadTx, service: Service): string[] {
  return failingDependencies(tx, service).map((clause) => `${clause}.`);
}

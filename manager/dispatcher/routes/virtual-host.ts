import { CanaryStatus_Phase, type TrafficSplit } from '../../../proto/gen/swarm/canary.ts';
import type { Secret, Service } from '../../../proto/gen/swarm/objects.ts';
import type {
  HostRoute,
  KeyPair,
  RouteSecret,
  VirtualHost,
} from '../../../proto/gen/swarm/routes.ts';
import { scalesToZero } from '../../model/autoscale.ts';
import { activeCanary, trafficSplitOf } from '../../model/canary.ts';
import {
  claimOf,
  hostTlsOf,
  routesOf,
  routesOfHost,
  type ServiceRoute,
  tlsModeOf,
} from '../../model/routes/hosts.ts';
import { reportsResponses } from '../../model/routes/response-check.ts';
import { certificateIn } from '../../model/routes/secret-certificate.ts';
import { nameOf } from '../../model/specs.ts';
import type { ReadTx } from '../../store/types.ts';

/** What entry nodes need to serve `host`; undefined if it has no route. */
export function virtualHostOf(tx: ReadTx, host: string): VirtualHost | undefined {
  const routes = routesOfHost(tx, host);
  if (routes.length === 0) return undefined;
  const tls = hostTlsOf(routes);
  return {
    host,
    certificate: tls.mode === 'off' ? undefined : keyPairOf(tx, host, routes),
    answersChallenges: tls.mode === 'acme',
    routes: routes.map(({ route, service }) => ({
      route: { ...route, tls: tlsModeOf(route, tls) },
      serviceId: service.id,
      serviceName: nameOf(service.spec),
      previousPort: claimOf({ route, service }).previousPort,
      htpasswd: textOf(route.basicAuth && tx.get('secret', route.basicAuth.id)),
      ...(route.redirect ? {} : policiesOf(service)),
      ...(!route.redirect && reportsResponses(service) && { isChecked: true }),
    })),
  };
}

function policiesOf(
  service: Service,
): Pick<HostRoute, 'isSampled' | 'holdsRequests' | 'canaryHeader' | 'split'> {
  const { spec, stopped } = service;
  const canary = activeCanary(service)?.policy ?? spec?.canary;
  if (!canary && !spec?.autoscale) return {};
  return {
    isSampled: true,
    holdsRequests: scalesToZero(spec) && !stopped,
    canaryHeader: canary?.header,
    split: trafficSplitOf(service) ?? promotionOf(service),
  };
}

/** The table may overtake the gossip that clears the marks, and the update may end before it too. */
function promotionOf({ canaryStatus }: Service): TrafficSplit | undefined {
  if (canaryStatus?.phase !== CanaryStatus_Phase.PROMOTED) return undefined;
  return { canaryId: canaryStatus.id, share: 0, isPromoted: true };
}

function keyPairOf(tx: ReadTx, host: string, routes: readonly ServiceRoute[]): KeyPair | undefined {
  const { cert } = hostTlsOf(routes);
  if (cert) return keyPairIn(tx, cert);
  const issued = tx.get('certificate', host)?.issued?.pair;
  if (issued) return issued;
  // A host that leaves tls=secret keeps that certificate until its first one is issued.
  const previous = routes
    .flatMap(({ service }) => routesOf(service.previousSpec))
    .find((route) => route.host === host && route.cert)?.cert;
  return previous && keyPairIn(tx, previous);
}

function keyPairIn(tx: ReadTx, cert: RouteSecret): KeyPair | undefined {
  const secret = tx.get('secret', cert.id);
  return secret && certificateIn(secret).pair;
}

function textOf(secret: Secret | undefined): string {
  return Buffer.from(secret?.spec?.data ?? []).toString('utf8');
}

import { decodeLossy } from '../../../../common/formats/text-file.ts';
import { CanaryStatus_Phase, type TrafficSplit } from '../../../../proto/gen/swarm/canary.ts';
import type { Secret, Service } from '../../../../proto/gen/swarm/objects.ts';
import type { HostRoute } from '../../../../proto/gen/swarm/routes.ts';
import { claimOf, routesOf, type ServiceRoute } from '../../../model/routes/hosts.ts';
import { reportsResponses } from '../../../model/routes/response-check.ts';
import { scalesToZero } from '../../../model/services/autoscale.ts';
import { activeCanary, trafficSplitOf } from '../../../model/services/canary.ts';
import { nameOf } from '../../../model/specs/specs.ts';
import { findStack, isUnderWay } from '../../../model/specs/stack-content.ts';
import { stackOf } from '../../../store/index-keys.ts';
import type { ReadTx, StoreChange } from '../../../store/types.ts';
import { taskVersionsOf } from './task-versions.ts';

/** What entry nodes need to serve one route, whose `tls` is resolved. */
export function hostRouteOf(tx: ReadTx, { route, service }: ServiceRoute): HostRoute {
  // Only the leader uses the check path, so a change of it must not change the table.
  const { checkPath: _, ...served } = route;
  return {
    route: served,
    serviceId: service.id,
    serviceName: nameOf(service.spec),
    previousPort: claimOf({ route, service }).previousPort,
    htpasswd: textOf(route.basicAuth && tx.get('secret', route.basicAuth.id)),
    ...(route.redirect ? {} : policiesOf(service)),
    ...(!route.redirect && { versions: taskVersionsOf(tx, { route, service }) }),
    ...(!route.redirect && reportsResponses(service) && { isChecked: true }),
    ...(!route.redirect &&
      isUnderWay(findStack(tx, stackOf('service', service) ?? '')) && { isDeploying: true }),
  };
}

/** The hosts whose `isDeploying` has changed. */
export function hostsOfDeploy(tx: ReadTx, change: StoreChange): string[] {
  if (change.kind !== 'stack') return [];
  if (change.type === 'update' && isUnderWay(change.old) === isUnderWay(change.object)) return [];
  return tx
    .find('service', { stack: nameOf(change.object.spec) })
    .flatMap(({ spec }) => routesOf(spec).map(({ host }) => host));
}

function policiesOf(
  service: Service,
): Pick<HostRoute, 'isSampled' | 'holdsRequests' | 'hasReserve' | 'canaryHeader' | 'split'> {
  const { spec, stopped } = service;
  const canary = activeCanary(service)?.policy ?? spec?.canary;
  if (!canary && !spec?.autoscale) return {};
  return {
    isSampled: true,
    holdsRequests: scalesToZero(spec) && !stopped,
    ...(service.autoscaleStatus?.reserve && { hasReserve: true }),
    canaryHeader: canary?.header,
    split: trafficSplitOf(service) ?? promotionOf(service),
  };
}

/** The table may overtake the gossip that clears the marks, and the update may end before it too. */
function promotionOf({ canaryStatus }: Service): TrafficSplit | undefined {
  if (canaryStatus?.phase !== CanaryStatus_Phase.PROMOTED) return undefined;
  return { canaryId: canaryStatus.id, share: 0, isPromoted: true };
}

function textOf(secret: Secret | undefined): string {
  return decodeLossy(Buffer.from(secret?.spec?.data ?? []));
}

import { RELEASES_FEATURE_LEVEL } from '../../../common/api/workloads/releases.ts';
import { failedPrecondition } from '../../../common/base/errors.ts';
import { ROUTE_LIFETIMES_FEATURE_LEVEL, routeName } from '../../../common/edge/routes/route.ts';
import { targetKey, targetOf } from '../../../common/edge/routes/target.ts';
import { wording } from '../../../common/remedies/advise.ts';
import type { RouteClaim, Service } from '../../../proto/gen/swarm/objects.ts';
import { raiseRequiredLevel, supportsLevel } from '../../model/nodes/cluster-level.ts';
import {
  claimsOf,
  claimsOfRoute,
  droppedTakenRoutes,
  isAnswered,
  isWaiting,
  predecessorOf,
  shadowsRoute,
} from '../../model/routes/handovers.ts';
import { routesOf, type ServiceRoute } from '../../model/routes/hosts.ts';
import { newResponseCheck } from '../../model/routes/response-check.ts';
import { changesRelease } from '../../model/routes/task-targets.ts';
import { remedySubject } from '../../model/specs/remedy-subject.ts';
import { nameOf } from '../../model/specs/specs.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { requireLevel } from '../feature-gate.ts';

/** Which of its new routes a write may take from other services. */
export interface Taking {
  readonly takes: (name: string) => boolean;
  readonly awaitsDeploy: boolean;
  /** False for a rollback, which restores what was accepted. */
  readonly isProbed: boolean;
  /** Also ends the probes of the handovers that earlier writes began. */
  readonly skipsResponseCheck?: boolean | undefined;
}

export function requireHandovers(tx: ReadTx): void {
  const level = ROUTE_LIFETIMES_FEATURE_LEVEL;
  requireLevel(tx, { name: 'taking a route from another service', level, scope: 'managers' });
}

/** Marks the new routes that must wait for the service's tasks. `tx` still has the stored service. */
export function withWaitingClaims(
  tx: WriteTx,
  service: Service,
  { takes, awaitsDeploy, isProbed, skipsResponseCheck }: Taking,
  now: number,
): Service {
  if (!service.routeClaims) return service;
  const stored = tx.get('service', service.id)?.spec;
  const known = new Set(routesOf(stored).map(routeName));
  const routes = new Map(routesOf(service.spec).map((route) => [routeName(route), route]));
  const marked = claimsOf(service).map((claim): RouteClaim => {
    const route = routes.get(claim.route);
    // The new spec may be the remedy.
    if (claim.handoverFailure) return { ...claim, handoverFailure: undefined };
    if (!route || known.has(claim.route)) return claim;
    const [holder] = claimsOfRoute(tx, route);
    if (holder && takes(claim.route)) {
      requireHandovers(tx);
      const takenFrom = nameOf(holder.service.spec);
      return { ...claim, isTaking: true, takenFrom, ...(awaitsDeploy && { awaitsDeploy }) };
    }
    const isUnproven = isProbed && needsProbe(tx, { route, service });
    const isUnready =
      !holder && shadowsRoute(tx, route) && !isAnswered(tx, { route, service }, now);
    const hasStandIn =
      (isUnproven || isUnready) && supportsLevel(tx, ROUTE_LIFETIMES_FEATURE_LEVEL);
    return hasStandIn ? { ...claim, hasStandIn } : claim;
  });
  const claims = marked.map(({ skipsProbe, ...claim }): RouteClaim => {
    const skips = known.has(claim.route)
      ? skipsResponseCheck || (skipsProbe && !changesRelease(stored, service.spec))
      : !isProbed;
    return skips && isWaiting(claim) && supportsLevel(tx, RELEASES_FEATURE_LEVEL)
      ? { ...claim, skipsProbe: true }
      : claim;
  });
  if (claims.some(({ skipsProbe }) => skipsProbe)) raiseRequiredLevel(tx, RELEASES_FEATURE_LEVEL);
  if (claims.some(isWaiting)) raiseRequiredLevel(tx, ROUTE_LIFETIMES_FEATURE_LEVEL);
  return { ...service, routeClaims: { ...service.routeClaims, claims } };
}

/** Whether a new route leads requests that had an answer to other tasks, or to another target. */
function needsProbe(tx: ReadTx, claim: ServiceRoute): boolean {
  const { route, service } = claim;
  const former = predecessorOf(tx, claim);
  if (!former || route.redirect || !newResponseCheck(service)) return false;
  return (
    former.service.id !== service.id ||
    targetKey(targetOf(former.route)) !== targetKey(targetOf(route))
  );
}

/** The former holder no longer has the route, so nothing would serve it after such a rollback. */
export function refuseDroppingTakenRoutes(service: Service, kept: ReadonlySet<string>): void {
  const [dropped] = droppedTakenRoutes(service, kept);
  if (!dropped) return;
  const { route, holder } = dropped;
  const name = nameOf(service.spec);
  throw failedPrecondition(
    `the rollback would leave route ${route} without a service: ${name} took it from service ${holder}`,
    `First hand it back, with --take-routes on a deploy or an update of ${holder}. To take it offline, ${wording({ action: 'remove-route', service: remedySubject(service), name: route })}.`,
  );
}

import { routesOf } from '../model/routes/hosts.ts';
import { contentOf, findStack, isUnderWay } from '../stacks/revisions.ts';
import { stackOf } from '../store/index-keys.ts';
import type { ReadTx } from '../store/types.ts';

/**
 * Whether a rollout is about to give the host another source than ACME. Its services are written one by
 * one, and an order in between would publish the name in Certificate Transparency logs.
 */
export function isLeavingAcme(tx: ReadTx, host: string): boolean {
  const services = tx.find('service', { routeHost: host });
  return [...new Set(services.flatMap((service) => stackOf('service', service) ?? []))]
    .map((name) => findStack(tx, name))
    .filter(isUnderWay)
    .flatMap((stack) => contentOf(tx, stack?.revisions.at(-1)).entries)
    .some(({ service }) =>
      routesOf(service?.spec).some(
        (route) => route.host === host && ['internal', 'secret'].includes(route.tls),
      ),
    );
}

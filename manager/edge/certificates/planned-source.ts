import { hostSourceOf, namesSource } from '../../model/routes/certificates/host-certificate.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { contentOf, findStack, isUnderWay } from '../../model/specs/stack-content.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';

/**
 * Whether a rollout is about to give the host another source. Its services are written one by one. In
 * between, an order would publish the name in Certificate Transparency logs, and a certificate from
 * the default source would displace the one that clients trust.
 */
export function isChangingSource(tx: ReadTx, host: string): boolean {
  const { mode } = hostSourceOf(tx, host);
  const services = tx.find('service', { routeHost: host });
  return [...new Set(services.flatMap((service) => stackOf('service', service) ?? []))]
    .map((name) => findStack(tx, name))
    .filter(isUnderWay)
    .flatMap((stack) => contentOf(tx, stack?.revisions.at(-1)).entries)
    .some(({ service }) =>
      routesOf(service?.spec).some(
        (route) => route.host === host && namesSource(route) && route.tls !== mode,
      ),
    );
}

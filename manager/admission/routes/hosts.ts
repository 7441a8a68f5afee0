// The rules for all routes of one host, whichever services have them.

import { conflict, invalid } from '../../../common/base/errors.ts';
import { type Route, routeName } from '../../../common/edge/routes/route.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import { versionIn } from '../../model/file-versions.ts';
import { hostSourceOf } from '../../model/routes/certificates/host-certificate.ts';
import { INTERNAL_SOURCE } from '../../model/routes/certificates/schedule.ts';
import type { ServiceRoute } from '../../model/routes/hosts.ts';
import { nameOf } from '../../model/specs/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import { amountOver, type Violations, violation } from '../violations.ts';

export function* hostViolations(
  tx: ReadTx,
  host: string,
  routes: readonly ServiceRoute[],
): Violations {
  yield* amountOver(ROUTE_LIMITS.perHost, `host ${host}`, routes.length);
  const sizes = routes.map(
    ({ route }) => tx.get('secret', route.basicAuth?.id ?? '')?.spec?.data.length ?? 0,
  );
  yield* amountOver(
    ROUTE_LIMITS.hostHtpasswdBytes,
    `host ${host}`,
    sizes.reduce((sum, size) => sum + size, 0),
  );
  yield* sourceViolations(tx, host, routes);
  yield* trustViolations(tx, host, routes);
  if (host.startsWith('*') && hostSourceOf(tx, host, routes).mode === 'acme') {
    const message = `the wildcard host ${host} cannot use tls=acme: HTTP-01 validates only exact names`;
    yield violation(invalid(message, 'Add cert=SECRET, tls=internal or tls=off to the route.'));
  }
}

/** The source that a route names, if any. The versions of a secret count as one, as a rotation takes several updates. */
export function namedSourceOf(tx: ReadTx, { tls, cert }: Route): string | undefined {
  if (!cert) return tls === '' || tls === 'off' ? undefined : `tls=${tls}`;
  const [secret] = tx.find('secret', { name: cert.name });
  return `cert=${secret ? versionIn(secret).base : cert.name}`;
}

function* sourceViolations(tx: ReadTx, host: string, routes: readonly ServiceRoute[]): Violations {
  const bySource = new Map(routes.map((one) => [namedSourceOf(tx, one.route), one]));
  bySource.delete(undefined);
  if (bySource.size < 2) return;
  const sides = [...bySource]
    .slice(-2)
    .map(
      ([source, { route, service }]) =>
        `route ${routeName(route)} of service ${nameOf(service.spec)} has ${source}`,
    );
  const error = conflict(
    `host ${host} can have only one certificate, but ${sides.join(' and ')}`,
    'Set tls or cert on one route only: the other routes of the host follow it.',
  );
  yield { key: 'certificate sources', error, amount: bySource.size, ceiling: bySource.size };
}

/** A new path must not make the clients of the others distrust their host. */
function* trustViolations(tx: ReadTx, host: string, routes: readonly ServiceRoute[]): Violations {
  const { issued, owners = [] } = tx.get('certificate', host) ?? {};
  if (!issued || issued.source === INTERNAL_SOURCE) return;
  const isOld = ({ route }: ServiceRoute) => owners.some(({ path }) => path === route.path);
  const naming = routes.filter(({ route }) => route.tls === 'internal');
  const follower = routes.find((one) => isOld(one) && one.route.tls === '');
  if (!naming[0] || naming.some(isOld) || !follower) return;
  yield violation(
    invalid(
      `tls=internal on the new route ${routeName(naming[0].route)} would replace the certificate of route ${routeName(follower.route)}, since a host has only one`,
      `Drop tls=internal. To move the whole host to the internal CA, set it on ${routeName(follower.route)} first.`,
    ),
  );
}

// Validates the content of the secrets that routes use. Each function throws SWM_INVALID_ARGUMENT.
import { X509Certificate } from 'node:crypto';
import { invalid } from '../../../common/errors.ts';
import { parseHtpasswd } from '../../../common/routes/htpasswd.ts';
import { checkCertificate, readKeyPair } from '../../../common/routes/pem.ts';
import { type Route, routeName } from '../../../common/routes/route.ts';
import type { SecretSpec, ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { storedVersions, versionIn } from '../../model/file-versions.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { nameOf } from '../../model/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import { about } from '../about.ts';

const USES = ['cert', 'basicAuth'] as const;
type Use = (typeof USES)[number];

/** Parsing takes milliseconds, and one secret may serve a thousand routes. */
const leaves = new WeakMap<SecretSpec, X509Certificate>();
const validHtpasswds = new WeakSet<SecretSpec>();

/** Skips the secrets that `held` routes use in the same way: an expiry must not block other changes. */
export function checkRouteSecrets(
  tx: ReadTx,
  spec: ServiceSpec,
  held: readonly Route[],
  now: number,
): void {
  for (const route of routesOf(spec)) {
    for (const use of USES) {
      if (!route[use]) continue;
      const { id, name } = route[use];
      const secret = tx.get('secret', id)?.spec;
      if (!secret || nameOf(secret) !== name) {
        const hint = `Create it with "swarmctl secret create ${name} FILE".`;
        throw invalid(`route ${routeName(route)}: secret not found: ${name}`, hint);
      }
      if (held.some((other) => other.host === route.host && other[use]?.id === id)) continue;
      about(`route ${routeName(route)}: secret ${name}`, () => checkUse(secret, use, route, now));
    }
  }
}

/** A new version of a secret must suit the routes that use an earlier one. */
export function checkRotation(tx: ReadTx, spec: SecretSpec, now: number): void {
  const { base } = versionIn({ spec });
  if (base === nameOf(spec)) return;
  for (const { id } of storedVersions(tx, 'secret', base)) {
    const routes = tx.find('service', { secretId: id }).flatMap((user) => routesOf(user.spec));
    for (const use of USES) {
      for (const route of routes.filter((one) => one[use]?.id === id))
        about(`route ${routeName(route)} cannot use the new version of secret ${base}`, () =>
          checkUse(spec, use, route, now),
        );
    }
  }
}

function checkUse(secret: SecretSpec, use: Use, { host }: Route, now: number): void {
  if (secret.driver?.name || secret.templating?.name)
    throw invalid('it has a driver or a template, which only tasks can use', 'Use a plain secret.');
  if (use === 'cert') {
    const leaf =
      leaves.get(secret) ?? new X509Certificate(readKeyPair(secret.data.toString()).chainPem);
    leaves.set(secret, leaf);
    checkCertificate(leaf, host, now);
  } else if (!validHtpasswds.has(secret)) {
    parseHtpasswd(secret.data.toString());
    validHtpasswds.add(secret);
  }
}

// Validates the content of the secrets that routes use. Each function throws SWM_INVALID_ARGUMENT.
import type { X509Certificate } from 'node:crypto';
import { invalid } from '../../../common/base/errors.ts';
import {
  type Chain,
  certificatesOf,
  FLAWS,
  type Flaw,
  flawOf,
  intermediatesOf,
  parseChain,
} from '../../../common/edge/routes/chain.ts';
import { parseHtpasswd } from '../../../common/edge/routes/htpasswd.ts';
import { checkCertificate, checkValidity, readKeyPair } from '../../../common/edge/routes/pem.ts';
import {
  ROUTE_LIFETIMES_FEATURE_LEVEL,
  type Route,
  routeName,
} from '../../../common/edge/routes/route.ts';
import { decodeLossy } from '../../../common/formats/text-file.ts';
import type { SecretSpec, ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { storedVersions, versionIn } from '../../model/file-versions.ts';
import { supportsLevel } from '../../model/nodes/cluster-level.ts';
import { servedCertificate } from '../../model/routes/certificates/host-certificate.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { nameOf } from '../../model/specs/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import { about } from '../about.ts';

const USES = ['cert', 'basicAuth'] as const;
type Use = (typeof USES)[number];

interface ParsedChain {
  readonly chain: Chain;
  readonly intermediates: readonly X509Certificate[];
  readonly flaw: Flaw | undefined;
  /** Served chains that do not contain the leaf's issuer as an intermediate. */
  readonly compared: Set<string>;
}

/** Parsing takes milliseconds, and one secret may serve a thousand routes. */
const chains = new WeakMap<SecretSpec, ParsedChain>();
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
      about(`route ${routeName(route)}: secret ${name}`, () =>
        checkUse(tx, secret, use, route, now),
      );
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
          checkUse(tx, spec, use, route, now),
        );
    }
  }
}

function checkUse(tx: ReadTx, secret: SecretSpec, use: Use, { host }: Route, now: number): void {
  if (secret.driver?.name || secret.templating?.name)
    throw invalid('it has a driver or a template, which only tasks can use', 'Use a plain secret.');
  if (use === 'cert') checkChain(tx, parsedChain(secret), host, now);
  else if (!validHtpasswds.has(secret)) {
    parseHtpasswd(decodeLossy(secret.data));
    validHtpasswds.add(secret);
  }
  if (secret.data.subarray(0, 4).includes(0) && !supportsLevel(tx, ROUTE_LIFETIMES_FEATURE_LEVEL))
    throw invalid('it is in UTF-16, which older managers cannot read', 'Save it as UTF-8.');
}

function parsedChain(secret: SecretSpec): ParsedChain {
  const cached = chains.get(secret);
  if (cached) return cached;
  const chain = parseChain(readKeyPair(secret.data.toString()));
  const parsed = {
    chain,
    intermediates: intermediatesOf(chain),
    flaw: flawOf(chain),
    compared: new Set<string>(),
  };
  chains.set(secret, parsed);
  return parsed;
}

function checkChain(tx: ReadTx, parsed: ParsedChain, host: string, now: number): void {
  const { chain, intermediates } = parsed;
  checkCertificate(chain[0], host, now);
  for (const issuer of intermediates) checkValidity(issuer, 'intermediate certificate', now);
  const flaw = lacksServedIntermediate(tx, parsed, host) ? 'missing-intermediate' : parsed.flaw;
  if (flaw && FLAWS[flaw].isFatal) throw invalid(FLAWS[flaw].problem, FLAWS[flaw].remedy);
}

/** A private CA's leaf does not tell whether its issuer is a root, but the host's current chain may. */
function lacksServedIntermediate(
  tx: ReadTx,
  { chain, flaw, compared }: ParsedChain,
  host: string,
): boolean {
  if (flaw !== 'unknown-issuer' || chain.length > 1) return false;
  const served = servedCertificate(tx, host)?.pair?.chainPem ?? '';
  const issuers = served.slice(Math.max(served.indexOf('-----END'), 0));
  if (compared.has(issuers)) return false;
  if (intermediatesOf([chain[0], ...certificatesOf(issuers)]).length > 0) return true;
  compared.add(issuers);
  return false;
}

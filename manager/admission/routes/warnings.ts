import { closestWord } from '../../../common/base/spelling.ts';
import { truncatedList } from '../../../common/base/text.ts';
import { FLAWS, type Flaw } from '../../../common/edge/routes/chain.ts';
import { ROUTES_LABEL, routeName, wildcardOf } from '../../../common/edge/routes/route.ts';
import { longestMatch } from '../../../common/edge/routes/target.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { hostSourceOf } from '../../model/routes/certificates/host-certificate.ts';
import { certificateIn } from '../../model/routes/certificates/secret-certificate.ts';
import { acmeSpecOf, DEFAULT_ACME } from '../../model/routes/config.ts';
import { routesOf, routesOfHost } from '../../model/routes/hosts.ts';
import { containerOf, nameOf } from '../../model/specs/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import { routesLabelOf } from './derive.ts';

const HOSTS_SHOWN = 3;
const PRIVATE_NAME = /^[^.]+$|\.(local|localdomain|lan|home|home\.arpa|corp|example|invalid)$/;

/** The labels that look like routes, and have no effect. */
export function* routeLabelWarnings(spec: ServiceSpec | undefined): Iterable<string> {
  if (!spec?.routing && /[^\s;]/.test(routesLabelOf(spec)))
    yield `The label ${ROUTES_LABEL} is ignored: an older release stored it. To enable it, remove it and then add it again`;
  const misspelled = Object.keys(spec?.annotations?.labels ?? {}).find(
    (key) => key !== ROUTES_LABEL && resemblesRoutesLabel(key),
  );
  if (misspelled) yield `The label ${misspelled} is ignored: did you mean ${ROUTES_LABEL}?`;
  const misplaced = Object.keys(containerOf(spec)?.labels ?? {}).find(resemblesRoutesLabel);
  if (misplaced && !spec?.routing)
    yield `The container label ${misplaced} is ignored: set ${ROUTES_LABEL} as a service label (deploy.labels in Compose)`;
}

export function hostWarnings(tx: ReadTx, spec: ServiceSpec | undefined): string[] {
  return spec?.routing
    ? [...acmeWarnings(tx, spec), ...chainWarnings(tx, spec), ...wildcardWarnings(tx, spec)]
    : [];
}

/** A host with a route of its own no longer falls back to its wildcard. */
function* wildcardWarnings(tx: ReadTx, spec: ServiceSpec): Iterable<string> {
  for (const host of new Set(routesOf(spec).map((route) => route.host))) {
    const own = routesOfHost(tx, host);
    const lost = routesOfHost(tx, wildcardOf(host)).find(
      ({ route }) => !longestMatch(own, route.path),
    );
    if (!lost) continue;
    const name = routeName({ host, path: lost.route.path });
    yield `${name} answers 404, since a host with routes of its own does not use ${lost.route.host}. To keep serving it, add the route ${name}:${lost.route.port} to service ${nameOf(lost.service.spec)}`;
  }
}

function* chainWarnings(tx: ReadTx, spec: ServiceSpec): Iterable<string> {
  const secrets = new Map(routesOf(spec).flatMap(({ cert }) => (cert ? [[cert.id, cert]] : [])));
  for (const cert of secrets.values()) {
    const flaw = FLAWS[certificateIn(tx, cert).copy?.flaw as Flaw];
    if (flaw) yield `Secret ${cert.name}: ${flaw.problem}. ${flaw.remedy.replace(/\.$/, '')}`;
  }
}

function acmeWarnings(tx: ReadTx, spec: ServiceSpec): string[] {
  const secure = new Set(routesOf(spec).flatMap(({ host, tls }) => (tls === 'off' ? [] : host)));
  const hosts = [...secure].filter((host) => hostSourceOf(tx, host).mode === 'acme');
  const { directory, termsAgreed } = acmeSpecOf(tx);
  // Another directory may be a private CA.
  const refused = hosts.filter(
    (host) => directory === DEFAULT_ACME.directory && PRIVATE_NAME.test(host),
  );
  const waiting = termsAgreed ? [] : hosts.filter((host) => !refused.includes(host));
  const warnings: string[] = [];
  if (refused.length > 0)
    warnings.push(
      `Let's Encrypt does not certify private names (${truncatedList(refused, HOSTS_SHOWN)}): add tls=internal to their routes`,
    );
  if (waiting.length > 0)
    warnings.push(
      `No certificate is ordered for ${truncatedList(waiting, HOSTS_SHOWN)} until an admin agrees to the ACME CA's terms: run "swarmctl route config --acme-agree-terms"`,
    );
  return warnings;
}

/** `swarm.roles` is as close, and a plausible label of a user. */
function resemblesRoutesLabel(key: string): boolean {
  if (/^(x-routes?$|swarm\.rout(es?\.|ing$))/i.test(key)) return true;
  return key !== 'swarm.roles' && closestWord(key, [ROUTES_LABEL]) !== undefined;
}

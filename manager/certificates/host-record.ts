// Decides what a host's record should be, given its routes. Only issuing is left to the controller.
import { isDeepStrictEqual } from 'node:util';
import { coversHost } from '../../common/routes/pem.ts';
import { ROUTE_LIFETIMES_FEATURE_LEVEL } from '../../common/routes/route.ts';
import { HostCertificate, type IssuedCertificate } from '../../proto/gen/swarm/routes.ts';
import { supportsLevel } from '../model/cluster-level.ts';
import { storedVersions } from '../model/file-versions.ts';
import { isUsableBy, ownershipOf, owningStack } from '../model/owners.ts';
import { certificateSourceOf, timeOf } from '../model/routes/certificate-schedule.ts';
import {
  type HostSource,
  hostSourceOf,
  isPlain,
  namesSource,
  ownedRecord,
  servedCertificate,
  wildcardRecord,
  withoutSecret,
} from '../model/routes/host-certificate.ts';
import { routesOfHost, type ServiceRoute } from '../model/routes/hosts.ts';
import { certificateIn, seriesOfCopy } from '../model/routes/secret-certificate.ts';
import type { ReadTx } from '../store/types.ts';
import { isChangingSource } from './planned-source.ts';
import { type Certificates, replaced } from './records.ts';

/** A redirect must not overtake the certificate on its way to the other entry nodes. */
export const REDIRECT_DELAY_MS = 3_000;

type Fields = Partial<HostCertificate>;

interface Host {
  readonly tx: ReadTx;
  readonly name: string;
  readonly routes: readonly ServiceRoute[];
  readonly source: HostSource;
  readonly now: number;
}

/** The fields to write; undefined if the record is up to date. */
export function recordChange(tx: ReadTx, name: string, now: number): Fields | undefined {
  const stored = tx.get('certificate', name);
  const record = stored ?? HostCertificate.fromPartial({ id: name });
  const routes = routesOfHost(tx, name);
  const host = { tx, name, routes, source: hostSourceOf(tx, name, routes), now };
  let fields: Fields;
  if (routes.length > 0 && supportsLevel(tx, ROUTE_LIFETIMES_FEATURE_LEVEL))
    fields = ownedFields(host, record);
  else if (!stored) return undefined;
  else if (certificateSourceOf(tx, name))
    fields = { ...withSuccessor(host, retained(record, now)), unusedSince: undefined };
  else fields = releasedFields(record, now);
  const isSame = Object.entries(fields).every(([key, value]) =>
    isDeepStrictEqual(value, record[key as keyof HostCertificate]),
  );
  if (isSame) return undefined;
  const isReplaced = fields.issued?.source !== record.issued?.source;
  return isReplaced && !record.unusedSince ? { ...fields, renewalRequested: false } : fields;
}

/** How long an up-to-date record stays so, unless the store changes. */
export function recordLifetimeMs(tx: ReadTx, name: string, now: number): number {
  const { issued, owners = [] } = tx.get('certificate', name) ?? {};
  if (!issued || owners.length === 0) return Infinity;
  if (owners.every(({ tls }) => tls === 'off')) return timeOf(issued.notAfter) - now;
  const isHeld = owners.some(({ tls, isPlain }) => isPlain && tls !== 'off');
  return isHeld && allowsRedirect(tx, name, issued, now) ? REDIRECT_DELAY_MS : Infinity;
}

/** A user's key goes with the host's last route. */
function releasedFields(record: HostCertificate, now: number): Fields {
  const unusedSince = record.unusedSince ?? new Date(now);
  return { ...withoutSecret(record), owners: [], keptTls: undefined, unusedSince };
}

function ownedFields(host: Host, record: HostCertificate): Fields {
  const { tx, name, routes, source, now } = host;
  const owned = ownedRecord(tx, name, routes);
  const served = servedCertificate(tx, name, routes);
  let current: Certificates = owned ?? retained(record, now);
  if (!owned && served?.secret) current = replaced(current, served);
  // No client of the wildcard has been asked to trust the internal CA.
  const followsWildcard =
    !owned &&
    source.mode === 'internal' &&
    !routes.some(({ route }) => namesSource(route)) &&
    served?.secret !== undefined &&
    served === wildcardRecord(tx, name, routes)?.issued;
  const { issued, previous } = followsWildcard ? current : withSuccessor(host, current);
  const redirects =
    issued === owned?.issued &&
    allowsRedirect(tx, name, issued, now) &&
    Math.abs(now - timeOf(record.meta?.updatedAt)) >= REDIRECT_DELAY_MS;
  return {
    issued: source.mode === 'off' && !isValid(issued, now) ? undefined : issued,
    previous,
    keptTls: followsWildcard ? 'secret' : keptTlsOf(host, owned, issued),
    unusedSince: undefined,
    owners: routes.map(({ route, service }) => ({
      path: route.path,
      serviceId: service.id,
      stack: owningStack('service', service) ?? '',
      tls: route.tls,
      isPlain: route.tls === 'off' || (!redirects && isPlain(tx, route, routes)),
    })),
  };
}

/** What remains for a host that has no owners yet. */
function retained(record: HostCertificate, now: number): Certificates {
  const { issued, previous } = withoutSecret(record);
  return { issued: record.unusedSince && !isValid(issued, now) ? undefined : issued, previous };
}

/** Replaces the served certificate if one from the host's source exists already, and is no worse. */
function withSuccessor(host: Host, current: Certificates): Certificates {
  const { tx, name, source, now } = host;
  const { issued, previous } = current;
  if (source.mode !== 'secret') {
    const isReusable =
      isValid(previous, now) &&
      previous.source === certificateSourceOf(tx, name) &&
      previous.source !== issued?.source &&
      !isChangingSource(tx, name);
    return isReusable ? replaced(current, previous) : current;
  }
  const copy = source.cert ? certificateIn(tx, source.cert).copy : rotatedCopy(host, issued);
  if (!copy || isDeepStrictEqual(copy.secret, issued?.secret)) return current;
  // An automatic rollback may name a certificate that has expired since.
  return isValid(copy, now) || !isValid(issued, now) ? replaced(current, copy) : current;
}

/** A kept secret follows its rotations, unless they are up to a stack that has left the host. */
function rotatedCopy(
  { tx, name, routes, now }: Host,
  kept: IssuedCertificate | undefined,
): IssuedCertificate | undefined {
  const [latest] = kept ? storedVersions(tx, 'secret', seriesOfCopy(kept)) : [];
  if (!latest || timeOf(latest.meta?.createdAt) <= timeOf(kept?.obtainedAt)) return undefined;
  const ownership = ownershipOf('config', latest);
  const mayUse = ({ service }: ServiceRoute): boolean =>
    isUsableBy(ownership, owningStack('service', service));
  if (ownership.stack !== undefined && !routes.some(mayUse)) return undefined;
  const { copy, chain } = certificateIn(tx, latest);
  if (!copy || !isValid(copy, now) || !coversHost(chain[0], name)) return undefined;
  // Admission has not checked it for this host, so a new flaw of any kind disqualifies it.
  return copy.flaw && copy.flaw !== kept?.flaw ? undefined : copy;
}

/** The kept source outlasts a route that names another, until that one has issued: it may be rolled back. */
function keptTlsOf(
  { tx, name, source }: Host,
  owned: HostCertificate | undefined,
  issued: IssuedCertificate | undefined,
): string | undefined {
  if (source.isKept) return source.mode;
  if (source.mode === 'off') return owned?.keptTls;
  const wanted = certificateSourceOf(tx, name);
  return wanted && issued?.source !== wanted ? owned?.keptTls : undefined;
}

/** Clients may not trust a certificate from a CA that the host has left. */
function allowsRedirect(
  tx: ReadTx,
  name: string,
  issued: IssuedCertificate | undefined,
  now: number,
): boolean {
  if (!isValid(issued, now)) return false;
  return issued.secret !== undefined || issued.source === certificateSourceOf(tx, name);
}

function isValid(
  certificate: IssuedCertificate | undefined,
  now: number,
): certificate is IssuedCertificate {
  return timeOf(certificate?.notAfter) > now;
}

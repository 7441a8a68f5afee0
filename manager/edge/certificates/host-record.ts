// Decides what a host's record should be, given its routes. Only issuing is left to the controller.
import { isDeepStrictEqual } from 'node:util';
import { coversHost } from '../../../common/edge/routes/pem.ts';
import { ROUTE_LIFETIMES_FEATURE_LEVEL } from '../../../common/edge/routes/route.ts';
import { HostCertificate, type IssuedCertificate } from '../../../proto/gen/swarm/routes.ts';
import { storedVersions } from '../../model/file-versions.ts';
import { supportsLevel } from '../../model/nodes/cluster-level.ts';
import { isUsableBy, ownershipOf, owningStack } from '../../model/owners.ts';
import {
  type HostSource,
  hostSourceOf,
  isPlain,
  namesSource,
  ownedRecord,
  servedCertificate,
  wildcardRecord,
  withoutSecret,
} from '../../model/routes/certificates/host-certificate.ts';
import { certificateSourceOf, timeOf } from '../../model/routes/certificates/schedule.ts';
import { certificateIn, seriesOfCopy } from '../../model/routes/certificates/secret-certificate.ts';
import { routesOfHost, type ServiceRoute } from '../../model/routes/hosts.ts';
import type { ReadTx } from '../../store/types.ts';
import { isChangingSource } from './planned-source.ts';
import { type Certificates, replaced } from './records.ts';

type Fields = Partial<HostCertificate>;

interface Host {
  readonly tx: ReadTx;
  readonly name: string;
  readonly routes: readonly ServiceRoute[];
  readonly source: HostSource;
  readonly now: number;
}

/** The fields to write; undefined if the record is up to date. All entry nodes serve `loaded`. */
export function recordChange(
  tx: ReadTx,
  name: string,
  now: number,
  loaded?: IssuedCertificate,
): Fields | undefined {
  const stored = tx.get('certificate', name);
  const record = stored ?? HostCertificate.fromPartial({ id: name });
  const routes = routesOfHost(tx, name);
  const host = { tx, name, routes, source: hostSourceOf(tx, name, routes), now };
  let fields: Fields;
  if (routes.length > 0 && supportsLevel(tx, ROUTE_LIFETIMES_FEATURE_LEVEL))
    fields = ownedFields(host, record, loaded);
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

/** The valid certificate with which routes that have dropped `tls=off` can start to redirect. */
export function redirectCertificate(
  tx: ReadTx,
  name: string,
  now: number,
): IssuedCertificate | undefined {
  const { issued, owners = [] } = tx.get('certificate', name) ?? {};
  if (!owners.some(({ tls, isPlain }) => isPlain && tls !== 'off') || !isValid(issued, now))
    return undefined;
  // Clients may not trust a certificate from a CA that the host has left.
  return issued.secret || issued.source === certificateSourceOf(tx, name) ? issued : undefined;
}

/** When the certificate of a host with `tls=off` is withdrawn. */
export function withdrawalTime(tx: ReadTx, name: string): number {
  const { issued, owners = [] } = tx.get('certificate', name) ?? {};
  const isOff = owners.length > 0 && owners.every(({ tls }) => tls === 'off');
  return issued && isOff ? timeOf(issued.notAfter) : Infinity;
}

/** A user's key goes with the host's last route. */
function releasedFields(record: HostCertificate, now: number): Fields {
  const unusedSince = record.unusedSince ?? new Date(now);
  return { ...withoutSecret(record), owners: [], keptTls: undefined, unusedSince };
}

function ownedFields(
  host: Host,
  record: HostCertificate,
  loaded: IssuedCertificate | undefined,
): Fields {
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
  const redirects = loaded !== undefined && issued?.serial === loaded.serial;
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
    if (isReusable) return replaced(current, previous);
    // A secret's certificate may have to bridge for longer than it lasts.
    const rotated = source.mode !== 'off' && issued?.secret && rotatedCopy(host, issued);
    return rotated ? replaced(current, rotated) : current;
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

function isValid(
  certificate: IssuedCertificate | undefined,
  now: number,
): certificate is IssuedCertificate {
  return timeOf(certificate?.notAfter) > now;
}

import type { ApiCertificate } from '../../../../common/api/routes.ts';
import { FLAWS, type Flaw } from '../../../../common/edge/routes/chain.ts';
import type { IssuedCertificate, RouteSecret } from '../../../../proto/gen/swarm/routes.ts';
import type { ReadTx } from '../../../store/types.ts';
import { acmeSpecOf } from '../config.ts';
import { routesOfHost } from '../hosts.ts';
import { hostSourceOf, isPlain, servedCertificate } from './host-certificate.ts';
import {
  acmeBlocker,
  DAY_MS,
  failureAt,
  INTERNAL_SOURCE,
  nextAttemptTime,
  pauseAt,
  renewalTime,
  settingsDigest,
  timeOf,
} from './schedule.ts';
import { certificateIn } from './secret-certificate.ts';

const SECRET_WARNING_MS = 21 * DAY_MS;
const UNRENEWED = 'it is served to HTTPS clients until it expires, and is not renewed';

type Status = Pick<ApiCertificate, 'State' | 'Message' | 'RenewAt' | 'Flaw'>;

/** Undefined for a host without routes, or with `tls=off` on all of them and no certificate left. */
export function certificateStatus(tx: ReadTx, host: string, now: Date): ApiCertificate | undefined {
  const routes = routesOfHost(tx, host);
  const { mode, cert, isKept } = hostSourceOf(tx, host, routes);
  const served = servedCertificate(tx, host, routes);
  if (mode === 'off' && !served) return undefined;
  const ServedSource = served?.secret?.name ?? served?.source ?? '';
  const managed = { acme: acmeSpecOf(tx).directory, internal: INTERNAL_SOURCE }[mode as string];
  const Source = managed ?? cert?.name ?? ServedSource;
  const isFromSource = managed
    ? served?.source === managed
    : !cert || cert.id === served?.secret?.id;
  const time = now.getTime();
  let status: Status;
  if (managed) status = managedStatus(tx, host, managed, served, time);
  else if (mode === 'off') status = { State: 'valid', Message: UNRENEWED };
  else if (served && isFromSource) status = secretStatus(served, isKept, time);
  else status = successorStatus(tx, cert, time);
  const isBridged = served && !isFromSource;
  const isHeld =
    !isFromSource && routes.some(({ route }) => route.tls !== 'off' && isPlain(tx, route, routes));
  const notes = [
    status.Message,
    isBridged &&
      status.State !== 'expired' &&
      `meanwhile, the certificate ${originOf(served)} is served`,
    isHeld && 'meanwhile, plain HTTP is served without a redirect',
  ];
  return {
    Host: host,
    TLS: mode,
    Source,
    ...(isBridged && { ServedSource }),
    ...(isKept && { IsKept: true }),
    ...(served && validityFields(served)),
    ...status,
    Message: notes.filter(Boolean).join('; '),
  };
}

function managedStatus(
  tx: ReadTx,
  host: string,
  source: string,
  served: IssuedCertificate | undefined,
  now: number,
): Status {
  const problem = source === INTERNAL_SOURCE ? undefined : acmeProblem(tx, host, source, now);
  const next = nextAttemptTime(tx, source, tx.get('certificate', host));
  const fields = next > 0 && { RenewAt: new Date(next).toISOString() };
  const expiry = served && expiryStatus(served, now, problem ?? 'it is being renewed');
  if (expiry) return { ...fields, ...expiry };
  if (problem) return { ...fields, State: 'failing', Message: problem };
  if (served?.source !== source)
    return { ...fields, State: 'pending', Message: 'the certificate is being issued' };
  return {
    ...fields,
    State: 'valid',
    Message: next <= now ? 'the certificate is being renewed' : '',
  };
}

function acmeProblem(tx: ReadTx, host: string, directory: string, now: number): string | undefined {
  const record = tx.get('certificate', host);
  const blocker = acmeBlocker(tx, host);
  if (blocker || renewalTime(directory, record) > now) return blocker;
  const pause = pauseAt(tx, directory);
  if (timeOf(pause?.until) > now) return pause?.message;
  const failure = failureAt(directory, record);
  // After changed settings or `cert renew`, the last failure says nothing about the new attempt.
  const isCurrent =
    failure?.settings === settingsDigest(tx) || nextAttemptTime(tx, directory, record) > now;
  return isCurrent ? failure?.message : undefined;
}

function secretStatus(served: IssuedCertificate, isKept: boolean | undefined, now: number): Status {
  const kept = 'no route names it: add cert=SECRET or tls=acme to a route to replace it';
  const expiry = expiryStatus(served, now, isKept ? kept : `rotate secret ${served.secret?.name}`);
  if (expiry) return expiry;
  if (timeOf(served.notBefore) > now) {
    const Message = `the certificate is not valid before ${served.notBefore?.toISOString()}`;
    return { State: 'failing', Message };
  }
  const Flaw = served.flaw as Flaw | undefined;
  if (!Flaw) return { State: 'valid', Message: isKept ? kept : '' };
  const { isFatal, problem } = FLAWS[Flaw];
  return { State: isFatal ? 'failing' : 'valid', Message: problem, Flaw };
}

/** Of a secret that a route names, and that the host does not serve. */
function successorStatus(tx: ReadTx, cert: RouteSecret | undefined, now: number): Status {
  const { copy, error } = certificateIn(tx, { id: cert?.id ?? '' });
  if (copy && timeOf(copy.notAfter) > now)
    return { State: 'pending', Message: `secret ${cert?.name} is being loaded` };
  const problem = error ?? `its certificate expired at ${copy?.notAfter?.toISOString()}`;
  return { State: 'failing', Message: `secret ${cert?.name} must be replaced: ${problem}` };
}

function expiryStatus(
  { secret, obtainedAt, notBefore, notAfter }: IssuedCertificate,
  now: number,
  detail: string,
): Status | undefined {
  const warningMs = secret
    ? Math.min(SECRET_WARNING_MS, (timeOf(notAfter) - timeOf(notBefore)) / 4)
    : (timeOf(notAfter) - timeOf(obtainedAt ?? notBefore)) / 10;
  const leftMs = timeOf(notAfter) - now;
  if (leftMs >= warningMs) return undefined;
  const [State, verb] =
    leftMs > 0 ? (['expiring', 'expires'] as const) : (['expired', 'expired'] as const);
  return { State, Message: `the certificate ${verb} at ${notAfter?.toISOString()}; ${detail}` };
}

function originOf({ secret, source }: IssuedCertificate): string {
  if (secret) return `of secret ${secret.name}`;
  return source === INTERNAL_SOURCE ? 'from the internal CA' : `from ${source}`;
}

function validityFields({
  serial,
  notBefore,
  notAfter,
}: IssuedCertificate): Partial<ApiCertificate> {
  const format = (date: Date | undefined) => new Date(timeOf(date)).toISOString();
  return { Serial: serial, NotBefore: format(notBefore), NotAfter: format(notAfter) };
}

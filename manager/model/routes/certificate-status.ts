import type { ApiCertificate } from '../../../common/docker/api-routes.ts';
import type { IssuedCertificate, RouteSecret } from '../../../proto/gen/swarm/routes.ts';
import type { ReadTx } from '../../store/types.ts';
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
} from './certificate-schedule.ts';
import { acmeSpecOf } from './config.ts';
import { hostTlsOf, routesOfHost } from './hosts.ts';
import { certificateIn, type Validity } from './secret-certificate.ts';

const SECRET_WARNING_MS = 21 * DAY_MS;

type Status = Omit<ApiCertificate, 'Host' | 'TLS' | 'Source'>;

/** Undefined for a host without routes, or with `tls=off` on all of them. */
export function certificateStatus(tx: ReadTx, host: string, now: Date): ApiCertificate | undefined {
  const { mode, cert } = hostTlsOf(routesOfHost(tx, host));
  if (mode === 'off') return undefined;
  const identity = { Host: host, TLS: mode };
  if (mode === 'secret')
    return { ...identity, Source: cert?.name ?? '', ...secretStatus(tx, cert, now.getTime()) };
  const source = mode === 'acme' ? acmeSpecOf(tx).directory : INTERNAL_SOURCE;
  return { ...identity, Source: source, ...managedStatus(tx, host, source, now.getTime()) };
}

function managedStatus(tx: ReadTx, host: string, source: string, now: number): Status {
  const record = tx.get('certificate', host);
  const issued = record?.issued;
  const problem = source === INTERNAL_SOURCE ? undefined : acmeProblem(tx, host, source, now);
  const next = nextAttemptTime(tx, source, record);
  const fields = {
    ...(issued && validityFields(issued)),
    ...(next > 0 && { RenewAt: new Date(next).toISOString() }),
  };
  const expiry =
    issued && expiryStatus(issued, now, lifetimeOf(issued) / 10, problem ?? 'it is being renewed');
  if (expiry) return { ...fields, ...expiry };
  if (problem) return { ...fields, State: 'failing', Message: problem };
  if (issued?.source === source)
    return {
      ...fields,
      State: 'valid',
      Message: next <= now ? 'the certificate is being renewed' : '',
    };
  const meanwhile = issued ? `; the one from ${issued.source} is served until then` : '';
  return { ...fields, State: 'pending', Message: `the certificate is being issued${meanwhile}` };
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

function secretStatus(tx: ReadTx, reference: RouteSecret | undefined, now: number): Status {
  const secret = reference && tx.get('secret', reference.id);
  if (!secret) return { State: 'failing', Message: `secret ${reference?.name} not found` };
  const validity = certificateIn(secret);
  if ('error' in validity)
    return { State: 'failing', Message: `secret ${reference.name}: ${validity.error}` };
  const warningMs = Math.min(SECRET_WARNING_MS, lifetimeOf(validity) / 4);
  const expiry = expiryStatus(validity, now, warningMs, `rotate secret ${reference.name}`);
  return { ...validityFields(validity), State: 'valid', Message: '', ...expiry };
}

function expiryStatus(
  { notAfter }: Validity,
  now: number,
  warningMs: number,
  detail: string,
): Status | undefined {
  const leftMs = timeOf(notAfter) - now;
  if (leftMs >= warningMs) return undefined;
  const [State, verb] =
    leftMs > 0 ? (['expiring', 'expires'] as const) : (['expired', 'expired'] as const);
  return { State, Message: `the certificate ${verb} at ${notAfter?.toISOString()}; ${detail}` };
}

function lifetimeOf({ notBefore, notAfter, obtainedAt }: Partial<IssuedCertificate>): number {
  return timeOf(notAfter) - timeOf(obtainedAt ?? notBefore);
}

function validityFields({ serial, notBefore, notAfter }: Validity): Partial<Status> {
  const format = (date: Date | undefined) => new Date(timeOf(date)).toISOString();
  return { Serial: serial, NotBefore: format(notBefore), NotAfter: format(notAfter) };
}

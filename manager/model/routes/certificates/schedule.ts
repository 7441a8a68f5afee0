// When a host's certificate may be ordered. Times are milliseconds since the epoch.
import { createHash } from 'node:crypto';
import { ROUTE_LIMITS } from '../../../../common/limits/routes.ts';
import {
  type AcmePause,
  type CertificateFailure,
  type HostCertificate,
  RouteConfigSpec,
} from '../../../../proto/gen/swarm/routes.ts';
import type { ReadTx } from '../../../store/types.ts';
import { acmeSpecOf, routeConfigOf } from '../config.ts';
import { hostSourceOf } from './host-certificate.ts';

export const INTERNAL_SOURCE = 'internal';
export const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;

const digests = new WeakMap<RouteConfigSpec, string>();

export function timeOf(date: Date | undefined): number {
  return date?.getTime() ?? 0;
}

/** `internal` or an ACME directory; undefined if the managers obtain no certificate for the host. */
export function certificateSourceOf(tx: ReadTx, host: string): string | undefined {
  const { mode } = hostSourceOf(tx, host);
  if (mode === 'acme') return acmeSpecOf(tx).directory;
  return mode === 'internal' ? INTERNAL_SOURCE : undefined;
}

/** Covers the ports and the entry nodes too, because validation depends on them. */
export function settingsDigest(tx: ReadTx): string {
  const { spec } = routeConfigOf(tx);
  if (!spec) return '';
  const digest =
    digests.get(spec) ??
    createHash('sha256').update(RouteConfigSpec.encode(spec).finish()).digest('base64url');
  digests.set(spec, digest);
  return digest;
}

/** Why no ACME order can be placed for the host, with the remedy. */
export function acmeBlocker(tx: ReadTx, host: string): string | undefined {
  if (host.startsWith('*.'))
    return 'HTTP-01 cannot validate a wildcard; use tls=internal or cert=SECRET';
  const { termsAgreed, directory } = acmeSpecOf(tx);
  if (termsAgreed) return undefined;
  return `an admin must agree to the terms of the CA at ${directory}: swarmctl route config --acme-agree-terms`;
}

export function failureAt(
  source: string,
  record: HostCertificate | undefined,
): CertificateFailure | undefined {
  return record?.failure?.directory === source ? record.failure : undefined;
}

/** The pause may have ended. */
export function pauseAt(tx: ReadTx, source: string): AcmePause | undefined {
  const { account } = routeConfigOf(tx);
  return account?.directory === source ? account.pause : undefined;
}

/** The end of the CA's Retry-After, for the host or for the whole account. */
export function retryAfterOf(
  tx: ReadTx,
  source: string,
  record: HostCertificate | undefined,
): number {
  return Math.max(
    timeOf(failureAt(source, record)?.retryAfter),
    timeOf(pauseAt(tx, source)?.until),
  );
}

/** When the host needs a new certificate, regardless of failures. */
export function renewalTime(source: string, record: HostCertificate | undefined): number {
  return record?.issued?.source === source && !record.renewalRequested
    ? timeOf(record.issued.renewAt)
    : 0;
}

export function nextAttemptTime(
  tx: ReadTx,
  source: string,
  record: HostCertificate | undefined,
): number {
  const failure = failureAt(source, record);
  const backoffEnd =
    failure?.settings === settingsDigest(tx)
      ? timeOf(failure.retryAt)
      : rejectionLimitEnd(failure?.rejections ?? []);
  return Math.max(renewalTime(source, record), backoffEnd, retryAfterOf(tx, source, record));
}

/** Stays below the five failed validations per hour that Let's Encrypt allows. */
export function rejectionLimitEnd(rejections: readonly Date[]): number {
  return windowEnd(rejections, ROUTE_LIMITS.rejectedOrders.max, HOUR_MS);
}

/** Stays below the five duplicate certificates per week that Let's Encrypt allows. */
export function earlyRenewalLimitEnd({ earlyRenewals }: HostCertificate): number {
  return windowEnd(earlyRenewals, ROUTE_LIMITS.earlyRenewals.max, 7 * DAY_MS);
}

/** When a sliding window admits the next event. */
function windowEnd(events: readonly Date[], max: number, windowMs: number): number {
  return events.length < max ? 0 : timeOf(events.at(-max)) + windowMs;
}

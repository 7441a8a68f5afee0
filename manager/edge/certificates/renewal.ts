import type { Random } from '../../../common/base/random.ts';
import type { HostCertificate, IssuedCertificate } from '../../../proto/gen/swarm/routes.ts';
import { DAY_MS, earlyRenewalLimitEnd, timeOf } from '../../model/routes/certificates/schedule.ts';

const SHORT_LIVED_MS = 10 * DAY_MS;
/** Fractions of the lifetime. */
const EARLY = 1 / 3;
const LATEST = 7 / 8;
const JITTER = 0.02;

export interface RenewalWindow {
  readonly start: number;
  readonly end: number;
}

type Lifetime = Pick<IssuedCertificate, 'obtainedAt' | 'notAfter'>;

export function defaultRenewalTime(lifetime: Lifetime, random: Random): number {
  const isShortLived = timeOf(lifetime.notAfter) - timeOf(lifetime.obtainedAt) < SHORT_LIVED_MS;
  return timeAt(lifetime, (isShortLived ? 1 / 2 : 2 / 3) - random.float() * JITTER);
}

export function isEarlyRenewal(lifetime: Lifetime, now: number): boolean {
  return now < timeAt(lifetime, EARLY);
}

/** Keeps users, and a CA that always suggests renewing now, from ordering without end. */
export function earliestRenewalTime(record: HostCertificate, issued: IssuedCertificate): number {
  return Math.min(earlyRenewalLimitEnd(record), timeAt(issued, EARLY));
}

/** Keeps the stored time if it is in the CA's window, so that polling writes nothing. */
export function renewalTimeIn(
  window: RenewalWindow,
  record: HostCertificate,
  issued: IssuedCertificate,
  random: Random,
): number {
  const clamp = (time: number) =>
    Math.min(Math.max(time, earliestRenewalTime(record, issued)), timeAt(issued, LATEST));
  const [start, end, stored] = [clamp(window.start), clamp(window.end), timeOf(issued.renewAt)];
  return stored >= start && stored <= end
    ? stored
    : Math.floor(start + random.float() * (end - start));
}

function timeAt({ obtainedAt, notAfter }: Lifetime, fraction: number): number {
  return Math.floor(timeOf(obtainedAt) + (timeOf(notAfter) - timeOf(obtainedAt)) * fraction);
}

import { type BackoffPolicy, backoffMs } from '../../../../common/async/backoff.ts';
import type { Random } from '../../../../common/base/random.ts';
import type { Validity } from '../pki/clock-skew.ts';

const RENEW_FROM = 0.5;
const RENEW_UNTIL = 0.8;
const RETRY: BackoffPolicy = { initialMs: 5_000, maxMs: 3_600_000, jitter: [0.5, 1] };
const CHECKS = 20;
const CHECK_SOON_MS = 600_000;
/** The pause after a fresh certificate was invalid here: this clock or the leader's is wrong. */
export const SKEW_HOLD_MS = 60_000;

/**
 * When a certificate is renewed, in milliseconds since the epoch: a uniformly random point in 50-80 % of
 * its validity, so that the nodes of a cluster do not ask all at once.
 */
export function renewalTime(validity: Validity, random: Random): number {
  const share = RENEW_FROM + random.float() * (RENEW_UNTIL - RENEW_FROM);
  return validity.notBefore + share * (validity.notAfter - validity.notBefore);
}

/**
 * Milliseconds until the wall clock is looked at again. That is seldom, and often enough for the last fifth of
 * the validity: a leader whose clock is ahead for a moment would sign itself a certificate of the future. A
 * clock that is behind for certain is going to be set.
 */
export function checkDelay({ notBefore, notAfter }: Validity, now: number): number {
  return now < notBefore ? CHECK_SOON_MS : (notAfter - notBefore) / CHECKS;
}

/**
 * Milliseconds until the next try after `failures` failed renewals (at least 1): exponential from
 * 5 s up to one hour, with full jitter in the upper half.
 */
export function retryDelay(failures: number, random: Random): number {
  return backoffMs(RETRY, failures, random);
}

/** Like `retryDelay`, but at most 10 s: a node with an expired certificate is down until it renews. */
export function urgentRetryDelay(failures: number, random: Random): number {
  return retryDelay(Math.min(failures, 2), random);
}

import { type BackoffPolicy, backoffMs } from '../../../../common/async/backoff.ts';
import { ROUTE_LIMITS } from '../../../../common/limits/routes.ts';
import type { CertificateFailure } from '../../../../proto/gen/swarm/routes.ts';
import {
  failureAt,
  HOUR_MS,
  pauseAt,
  rejectionLimitEnd,
  timeOf,
} from '../../../model/routes/certificates/schedule.ts';
import type { WriteTx } from '../../../store/types.ts';
import type { AcmeComponents } from '../ports.ts';
import { patchCertificate } from '../records.ts';
import { patchAccount } from './account.ts';
import type { AcmeError } from './problem.ts';

/** After each consecutive rejection. The last delay repeats. */
const REJECTION_DELAYS_MS = [1, 5, 15, 60, 120, 240, 480].map((minutes) => minutes * 60_000);
/** For failures that count against no rate limit, such as an unreachable CA. */
const TRANSIENT: BackoffPolicy = { initialMs: 10_000, maxMs: HOUR_MS, jitter: [1, 1.2] };

interface FailedAttempt {
  readonly host: string;
  readonly directory: string;
  readonly settings: string;
  readonly error: AcmeError;
}

export function recordFailure(
  tx: WriteTx,
  { clock, random }: AcmeComponents,
  { host, directory, settings, error }: FailedAttempt,
): CertificateFailure {
  const now = clock.now();
  const {
    message,
    facts: { isRejection, retryAfterMs },
  } = error;
  const last = failureAt(directory, tx.get('certificate', host));
  const attempts = (last?.attempts ?? 0) + 1;
  const kept = Math.max(REJECTION_DELAYS_MS.length, ROUTE_LIMITS.rejectedOrders.max);
  const rejections = [...(last?.rejections ?? []), ...(isRejection ? [new Date(now)] : [])].slice(
    -kept,
  );
  const delayMs =
    (isRejection && REJECTION_DELAYS_MS[rejections.length - 1]) ||
    backoffMs(TRANSIENT, attempts, random);
  const retryAt = new Date(Math.max(now + delayMs, rejectionLimitEnd(rejections)));
  const retryAfter = retryAfterMs ? new Date(now + retryAfterMs) : undefined;
  const failure = {
    message,
    attempts,
    since: last?.since ?? new Date(now),
    retryAt,
    directory,
    settings,
    retryAfter,
    rejections,
  };
  patchCertificate(tx, host, { failure, ...(isRejection && { order: undefined }) });
  if (isAccountWide(error, host) && timeOf(retryAfter) > timeOf(pauseAt(tx, directory)?.until))
    patchAccount(tx, directory, { pause: { until: retryAfter, message } });
  return failure;
}

/** ACME does not give the scope of a rate limit. One on a name or its domain mentions it. */
function isAccountWide({ message, facts }: AcmeError, host: string): boolean {
  if (facts.isRejection) return false;
  const text = message.toLowerCase().replace(/https?:\/\/\S+/g, '');
  const names = text.match(/[\w-]+(\.[\w-]+)+/g) ?? [];
  const isAboutName =
    /exact set|identifier|domain|failed (authoriz|validat)|too many certificates|order for/.test(
      text,
    );
  return !isAboutName && !names.some((name) => `.${host}`.endsWith(`.${name}`));
}

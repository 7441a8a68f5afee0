import { invalid, type SwarmError } from '../base/errors.ts';

/** An upper bound on a count, size, depth or duration that users control. */
export interface Limit {
  /** What is bounded, as the reference page and errors say it: `replicas of a service`. */
  readonly subject: string;
  readonly max: number;
  /** Absent for a plain count. */
  readonly unit?: 'bytes' | 'characters' | 'levels' | 'seconds';
  /** The remedy, when "use a smaller value" is not the whole answer. */
  readonly hint?: string;
}

/** Limits under one heading of the reference page. */
export type LimitTable = Readonly<Record<string, Limit>>;

/** Throws SWM_INVALID_ARGUMENT (HTTP 400) if `value` of `field` is over the limit. */
export function checkLimit(limit: Limit, field: string, value: number | bigint): void {
  if (!(value <= limit.max)) throw limitExceeded(limit, field, value);
}

export function limitExceeded(limit: Limit, field: string, value: number | bigint): SwarmError {
  const amount = (count: number | bigint) => (limit.unit ? `${count} ${limit.unit}` : `${count}`);
  return invalid(
    `${field}: ${amount(value)} is over the limit of ${amount(limit.max)} (${limit.subject})`,
    limit.hint,
  );
}

import { SwarmError } from '../../common/base/errors.ts';
import { type Limit, limitExceeded } from '../../common/limits/limit.ts';
import { comparisonKey } from '../../common/workloads/spec-diff.ts';

/**
 * One rule that a spec breaks. Validators yield these instead of throwing, so that an update can be
 * compared with the stored spec, which an earlier release may have accepted under other rules.
 */
export interface Violation {
  /** Equal in two specs if the same value breaks the same rule. */
  readonly key: string;
  readonly error: SwarmError;
  /** Replaces the error's message in warnings, which every role reads, if that quotes a hidden value. */
  readonly redacted?: string;
  /** Of a count or size: how large it is, and how large an update may leave it. */
  readonly amount?: number;
  readonly ceiling?: number;
}

export type Violations = Iterable<Violation>;

/**
 * Throws the first violation of `wanted` that `stored` does not have too: validation applies to what a
 * request changes. `stored` is not evaluated for a valid spec.
 */
export function refuseNew(wanted: Violations, stored: Violations = []): void {
  let ceilings: Map<string, number> | undefined;
  for (const { key, error, amount = 0 } of wanted) {
    ceilings ??= ceilingsOf(stored);
    if (amount > (ceilings.get(key) ?? -1)) throw error;
  }
}

/** The violation if `check` throws for `values`. The values identify it, with the message. */
export function* attempt<A extends readonly unknown[]>(
  check: (...values: A) => unknown,
  ...values: A
): Violations {
  try {
    check(...values);
  } catch (error) {
    if (!(error instanceof SwarmError)) throw error;
    yield violation(error, values);
  }
}

export function violation(error: SwarmError, value?: unknown): Violation {
  return { key: `${error.message}\n${comparisonKey(value)}`, error };
}

/** For a single value. If it is stored, an update may keep it or bring it within the limit. */
export function* valueOver(limit: Limit, field: string, value: number): Violations {
  if (value > limit.max) yield violation(limitExceeded(limit, field, value));
}

/**
 * For a count or size. If it is stored, an update may reduce it, or add at most `headroom`. `field` may end
 * with details in parentheses, which may differ between the two.
 */
export function* amountOver(limit: Limit, field: string, amount: number, headroom = 0): Violations {
  if (amount <= limit.max) return;
  const error = limitExceeded(limit, field, amount);
  yield {
    key: `${limit.subject}\n${field.split(' (')[0]}`,
    error,
    amount,
    ceiling: amount + headroom,
  };
}

/** Bytes by which an oversized spec may still grow: a new image tag must not be refused. */
export function headroomOf(bytes: number): number {
  return bytes / 16;
}

function ceilingsOf(violations: Violations): Map<string, number> {
  const ceilings = new Map<string, number>();
  for (const { key, ceiling = 0 } of violations) {
    ceilings.set(key, Math.max(ceiling, ceilings.get(key) ?? 0));
  }
  return ceilings;
}

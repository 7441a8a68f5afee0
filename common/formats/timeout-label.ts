import { abbreviate } from '../base/abbreviate.ts';
import { invalid } from '../base/errors.ts';
import { formatDuration, parseDurationNs } from './duration.ts';

const VALUE_SHOWN = 40;

/** A service label that bounds a wait of an update. 0 turns the wait off. */
export interface TimeoutLabel {
  readonly key: string;
  readonly maxMs: number;
}

/** Milliseconds; undefined for a label that is absent or invalid. */
export function parseTimeout(
  { maxMs }: TimeoutLabel,
  value: string | undefined,
): number | undefined {
  const ns = value === '0' ? 0 : parseDurationNs(value ?? '');
  return ns !== undefined && ns <= maxMs * 1e6 ? Math.ceil(ns / 1e6) : undefined;
}

export function checkTimeout(label: TimeoutLabel, value: string | undefined): void {
  if (value === undefined || parseTimeout(label, value) !== undefined) return;
  const shown = `${label.key}=${JSON.stringify(abbreviate(value, VALUE_SHOWN))}`;
  throw invalid(
    `invalid label ${shown}: expected a duration such as 90s or 5m, at most ${label.maxMs / 3_600_000}h, or 0 for no wait`,
  );
}

/** The label for a flag's value, if that is set. */
export function timeoutLabel(key: string, ns: number | undefined): Record<string, string> {
  return ns === undefined ? {} : { [key]: formatDuration(Math.ceil(ns / 1e6)) };
}

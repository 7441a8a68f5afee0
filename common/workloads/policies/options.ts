// The `key=value,…` syntax of both policies.

import { invalid } from '../../base/errors.ts';
import { closestWord } from '../../base/spelling.ts';
import { splitOnce } from '../../base/text.ts';
import { quoted } from '../../edge/routes/address.ts';
import { expected, millisecondsOf } from '../../edge/routes/values.ts';
import { formatDuration } from '../../formats/duration.ts';
import { checkLimit, type Limit } from '../../limits/limit.ts';
import { SERVICE_POLICY_LIMITS } from '../../limits/service-policies.ts';
import type { ServicePolicyName } from './labels.ts';

/** Covers at least two reports of samples. */
const PERIOD_MIN_MS = 5_000;

export interface Syntax<Policy> {
  readonly name: ServicePolicyName;
  readonly options: Readonly<Record<string, (value: string) => Partial<Policy>>>;
  /** For unknown keys that are no misspelling. */
  readonly hints: readonly (readonly [key: RegExp, hint: string])[];
}

export function parseOptions<Policy>(syntax: Syntax<Policy>, text: string): Partial<Policy> {
  const given: Partial<Policy> = {};
  for (const [key, value = ''] of splitOptions(syntax, text))
    Object.assign(given, syntax.options[key]?.(value));
  return given;
}

/** Checks the keys only. A key without `=` has no value. */
export function splitOptions<Policy>(
  syntax: Syntax<Policy>,
  text: string,
): Map<string, string | undefined> {
  const { name, options } = syntax;
  checkLimit(SERVICE_POLICY_LIMITS.text, name, text.length);
  const given = new Map<string, string | undefined>();
  for (const field of text.split(/[,\n]/).filter((one) => one.trim())) {
    const [written, value] = splitOnce(field.trim(), '=');
    const key = written.trim().toLowerCase().replaceAll('_', '-');
    if (!Object.hasOwn(options, key))
      throw invalid(`unknown ${name} option ${quoted(written)}`, hintFor(syntax, key));
    if (given.has(key)) throw invalid(`${name} option ${key} is given twice`);
    if (value === '') throw invalid(`${name} option ${key} is empty`);
    if (value?.includes('='))
      throw invalid(`invalid ${name} option ${quoted(field)}`, 'Separate options with commas.');
    given.set(key, value?.trim());
  }
  return given;
}

function hintFor<Policy>({ options, hints }: Syntax<Policy>, key: string): string {
  if (/^[a-z-]+[: ]/.test(key)) return 'Write options as key=value, separated by commas.';
  const keys = Object.keys(options);
  const closest = closestWord(key, keys) ?? keys.find((one) => key.includes(one));
  return (
    hints.find(([pattern]) => pattern.test(key))?.[1] ??
    (closest ? `Did you mean ${closest}?` : `The options are ${keys.join(', ')}.`)
  );
}

export function periodOf(key: string, value: string, limit: Limit): number {
  const ms = millisecondsOf(key, value, limit);
  if (ms < PERIOD_MIN_MS) throw expected(key, value, `at least ${formatPeriod(PERIOD_MIN_MS)}`);
  return ms;
}

/** `10m` rather than `10m0s`. */
export function formatPeriod(ms: number): string {
  return formatDuration(ms).replace(/m0s$/, 'm').replace(/h0m$/, 'h');
}

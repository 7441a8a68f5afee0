import { TEMPLATE_LIMITS } from '../../limits/template.ts';
import { stringifyJson } from '../json/exact.ts';
import { isLargeInteger } from '../json/large-integer.ts';
import type { Budget } from './budget.ts';
import { checkTemplateLimit, TemplateError } from './errors.ts';

export type TemplateFunction = (...args: unknown[]) => unknown;

/** Go's notion: false, 0, nil, and empty strings, arrays and maps are false. */
export function isTrue(value: unknown, budget: Budget): boolean {
  return typeof value === 'object' && value !== null ? size(value, budget) > 0 : Boolean(value);
}

/** As Go prints values: `[a b]`, `map[a:1 b:2]`. */
export function formatValue(value: unknown): string {
  if (value === undefined || value === null) return '<nil>';
  if (Array.isArray(value)) return `[${value.map(formatValue).join(' ')}]`;
  if (typeof value === 'object' && !isLargeInteger(value)) {
    const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
    return `map[${entries.map(([key, item]) => `${key}:${formatValue(item)}`).join(' ')}]`;
  }
  return String(value);
}

/** A field or element. What JavaScript's prototypes add to data is not part of it. */
export function memberOf(value: unknown, key: string): unknown {
  const isThere = value !== undefined && value !== null && Object.hasOwn(value, key);
  return isThere ? (value as Record<string, unknown>)[key] : undefined;
}

/** Charges for the separators, whose total can be far more than the arguments. */
export function joinItems(items: readonly unknown[], separator: string, budget: Budget): string {
  budget.chargeCharacters(items.length * separator.length);
  return items.join(separator);
}

function size(value: unknown, budget: Budget): number {
  if (typeof value === 'string' || Array.isArray(value)) return value.length;
  if (typeof value !== 'object' || value === null) {
    throw new TemplateError(`len of ${formatValue(value)}`);
  }
  const { length } = Object.keys(value);
  budget.chargeSteps(length);
  return length;
}

function index(value: unknown, ...keys: unknown[]): unknown {
  return keys.reduce((item, key) => {
    if (Array.isArray(item) && (Number(key) < 0 || Number(key) >= item.length)) {
      throw new TemplateError(`index out of range: ${key}`);
    }
    return memberOf(item, String(key));
  }, value);
}

/** printf with %s %d %v %q %t %x %f, widths and `-`. */
function printf(format: string, args: readonly unknown[], budget: Budget): string {
  let next = 0;
  let output = '';
  let end = 0;
  // Not `replace`, which finds all matches before the first can be charged.
  for (const match of format.matchAll(/%(?:(-?)(\d*)(?:\.(\d+))?([sdvqtxf%]))?/g)) {
    const [all, left, digits, precision, verb] = match;
    budget.chargeSteps();
    if (!verb) continue;
    const text = verb === '%' ? '%' : formatVerb(verb, args[next++], precision);
    const fill = verb === '%' ? '' : spaces(Number(digits), 'printf', budget).slice(text.length);
    output += format.slice(end, match.index) + (left ? text + fill : fill + text);
    end = match.index + all.length;
  }
  return output + format.slice(end);
}

function formatVerb(verb: string, value: unknown, precision = '6'): string {
  if (verb === 'q') return JSON.stringify(String(value));
  if (verb === 'x') return Number(value).toString(16);
  if (verb !== 'f') return formatValue(value);
  checkTemplateLimit(TEMPLATE_LIMITS.precision, 'printf', Number(precision));
  return Number(value).toFixed(Number(precision));
}

function spaces(width: number, caller: string, budget: Budget): string {
  if (width < 0) throw new TemplateError(`${caller}: negative width ${width}`);
  checkTemplateLimit(TEMPLATE_LIMITS.width, caller, width);
  budget.chargeCharacters(width || 0);
  return ' '.repeat(width);
}

function split(text: string, separator: string, budget: Budget): string[] {
  const parts = text.split(separator, budget.stepsLeft + 1);
  budget.chargeSteps(parts.length);
  return parts;
}

function title(text: string, budget: Budget): string {
  for (const _ of text.matchAll(/\b\w/g)) budget.chargeSteps();
  return text.replace(/\b\w/g, (letter) => letter.toUpperCase());
}

/** These look at their first argument, or at all, without reading it whole. */
export const SHALLOW_ARGUMENTS: Readonly<Record<string, number>> = {
  and: Number.POSITIVE_INFINITY,
  or: Number.POSITIVE_INFINITY,
  not: 1,
  len: 1,
  index: 1,
};

/** The built-in functions of Go's templates, and those that Docker adds. */
export function builtins(budget: Budget): Record<string, TemplateFunction> {
  const pad = (width: unknown) => spaces(Number(width), 'pad', budget);
  return {
    and: (...args) => args.find((arg) => !isTrue(arg, budget)) ?? args.at(-1),
    or: (...args) => args.find((arg) => isTrue(arg, budget)) ?? args.at(-1),
    not: (value) => !isTrue(value, budget),
    eq: (value, ...others) => others.some((other) => other === value),
    ne: (a, b) => a !== b,
    lt: (a, b) => (a as number) < (b as number),
    le: (a, b) => (a as number) <= (b as number),
    gt: (a, b) => (a as number) > (b as number),
    ge: (a, b) => (a as number) >= (b as number),
    len: (value) => size(value, budget),
    index,
    slice: (value, ...range) => (value as string).slice(...(range as [number?, number?])),
    print: (...args) => args.map(formatValue).join(''),
    println: (...args) => `${args.map(formatValue).join(' ')}\n`,
    printf: (format, ...args) => printf(String(format), args, budget),
    json: (value) => stringifyJson(value ?? null),
    join: (list, separator) =>
      joinItems(Array.isArray(list) ? list : [], String(separator ?? ''), budget),
    split: (text, separator) => split(String(text), String(separator), budget),
    lower: (text) => String(text).toLowerCase(),
    upper: (text) => String(text).toUpperCase(),
    title: (text) => title(String(text), budget),
    pad: (text, before, after) => (text === '' ? '' : `${pad(before)}${text}${pad(after)}`),
    truncate: (text, length) => String(text).slice(0, Number(length)),
  };
}

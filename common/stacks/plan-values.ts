// The values of a plan, as a Compose file writes them.

import { type FieldChange, HIDDEN_VALUE } from '../api/stacks/stack.ts';
import { splitRoutes } from '../edge/routes/route.ts';
import { formatDuration } from '../formats/duration.ts';
import { exactSize } from '../formats/units.ts';
import type { Kind, Rule } from './plan-keys.ts';

/** One line of a plan: `key: text`. */
export interface Line {
  readonly key: string;
  readonly text: string;
  /** A default or a label of the platform: listed only if nothing else explains a restart. */
  readonly isMinor?: boolean;
}

export type Values = Pick<FieldChange, 'From' | 'To'>;

const UNSET = '(unset)';
const DIGEST = /@sha256:[0-9a-f]{64}$/;
const DIGEST_TAIL = /(?<=@sha256:[0-9a-f]{12})[0-9a-f]{52}$/;

/** Each gets the API's text, which an abbreviation may have made unparsable. */
const FORMATS: Partial<Record<Kind, (value: string) => string>> = {
  image: (value) => value.replace(DIGEST_TAIL, ''),
  command(value) {
    const words = listIn(value);
    return words ? commandLine(words) : value;
  },
  test(value) {
    const [form, ...words] = listIn(value) ?? [];
    if (form === 'NONE') return '(disabled)';
    return form === 'CMD-SHELL' ? words.join(' ') : form ? commandLine(words) : value;
  },
  duration(value) {
    const ms = Math.round(Number(value.replace(/s$/, '')) * 1e6) / 1e3;
    if (!value.endsWith('s') || !(ms >= 1)) return value;
    return formatDuration(ms)
      .replace(/(?<=m)0s$/, '')
      .replace(/(?<=h)0m$/, '');
  },
  size: (value) => (value === '-1' ? 'unlimited' : numeric(value, exactSize)),
  cpus: (value) => numeric(value, (nanos) => `${nanos / 1e9}`).replace(/ CPU$/, ''),
  octal: (value) => numeric(value, (mode) => `0${mode.toString(8).padStart(3, '0')}`),
  opaque: () => '(set)',
};

const ITEM_FORMATS: Partial<Record<Kind, (item: string) => string>> = {
  list: (item) => item,
  csv: (item) => item,
  routes: (item) => item,
  hosts: (item) => item.replace(/^(\S+) (.+)$/, '$2=$1'),
  capabilities: (item) => item.replace(/^CAP_/, ''),
};

/** The lines for a field that holds a value or a list of strings. */
export function valueLines(rule: Rule, values: Values): Line[] {
  const { key, kind, byDefault } = rule;
  const item = ITEM_FORMATS[kind];
  const [from, to] = [values.From, values.To].map((value) => {
    if (value === undefined || !item) return [];
    if (kind === 'routes') return splitRoutes(value);
    return (kind === 'csv' ? value.split(',') : listIn(value))?.map(item);
  });
  if (item && from && to) return itemLines(key, from, to);
  const isDefault = (value = '') => value === '' || value === byDefault;
  const isMinor = isDefault(values.From) && isDefault(values.To);
  return [{ key, text: transition(kind, values), isMinor }];
}

/** `b`, `a → b` or `a → (unset)`. */
export function transition(kind: Kind, { From, To }: Values): string {
  const format = (value: string) => (value === '' ? '""' : (FORMATS[kind]?.(value) ?? value));
  if (From === undefined) return To === undefined ? 'changed' : format(To);
  if (To === undefined) return `${format(From)} → ${UNSET}`;
  // The first pair that differs: a digest matters only if the tag stays, and raw text is the last resort.
  const pairs = [
    kind === 'image' ? [From, To].map((image) => image.replace(DIGEST, '')) : [],
    [From, To].map(format),
    kind === 'opaque' ? [] : [From, To],
  ];
  return pairs.find(([a, b]) => a !== b)?.join(' → ') ?? 'changed';
}

/** The text for one key of a mapping, such as `environment`. */
export function pairText(name: string, { From, To }: Values): string {
  if (To === undefined) return `- ${name}`;
  if (To === HIDDEN_VALUE || To === From) return `${From === undefined ? '+' : '~'} ${name}`;
  return From === undefined ? `+ ${name}=${To}` : `${name}=${From} → ${name}=${To}`;
}

/** Quotes the words whose boundaries would be unclear. */
export function commandLine(words: readonly string[]): string {
  const quoted = (word: string) => (word.includes("'") ? JSON.stringify(word) : `'${word}'`);
  return words.map((word) => (/^[^\s"']+$/.test(word) ? word : quoted(word))).join(' ');
}

/** Undefined unless `value` is a whole JSON list. */
export function listIn(value: string): string[] | undefined {
  try {
    const list: unknown = JSON.parse(value);
    if (!Array.isArray(list)) return undefined;
    // A tmpfs has its options as pairs.
    return list.map((item) => [item].flat().join('='));
  } catch {
    return undefined;
  }
}

function itemLines(key: string, from: readonly string[], to: readonly string[]): Line[] {
  const texts = [
    ...from.filter((item) => !to.includes(item)).map((item) => `- ${item}`),
    ...to.filter((item) => !from.includes(item)).map((item) => `+ ${item}`),
  ];
  if (texts.length > 0) return texts.map((text) => ({ key, text }));
  // The order matters for name servers and search domains.
  const isSame = from.join() === to.join();
  return [{ key, text: isSame ? 'changed' : `${from.join(', ')} → ${to.join(', ')}` }];
}

function numeric(value: string, format: (number: number) => string): string {
  return /^\d{1,15}$/.test(value) ? format(Number(value)) : value;
}

/** Scalar types of the schema. Each also takes a string, which is what interpolation yields. */
import { isIP } from 'node:net';
import { isAbsolute, join, resolve } from 'node:path';
import { formatDuration } from '../../../../common/formats/duration.ts';
import { parseSize } from '../../../../common/formats/units.ts';
import { isWindowsPath } from '../../../base/platform/paths.ts';
import type { ScalarSchema, Scope } from './schema.ts';

function scalar(expected: string, parse: ScalarSchema['parse']): ScalarSchema {
  return { kind: 'scalar', expected, parse };
}

export const string = scalar('a string (quote a number or a boolean)', (value) =>
  typeof value === 'string' ? value : undefined,
);

/** Any scalar, as a string. */
export const text = scalar('a string, a number or a boolean', (value, scope, { at, spelling }) => {
  const result = typeof value === 'number' ? numberText(value, spelling) : `${value}`;
  if (spelling !== undefined && spelling !== result) {
    scope.warn(at, 'YAML reads this value as a number, which changes its digits; quote it');
  }
  return result;
});

export function matching(pattern: RegExp, expected: string): ScalarSchema {
  return scalar(expected, (value) =>
    typeof value === 'string' && pattern.test(value) ? value : undefined,
  );
}

export function oneOf(...choices: string[]): ScalarSchema {
  const parse = (value: unknown) => choices.find((choice) => choice === value);
  return { ...scalar(`one of ${choices.join(', ')}`, parse), choices };
}

export const boolean = scalar('true or false', (value) => {
  if (/^(?:true|y|yes|on)$/i.test(`${value}`)) return true;
  return /^(?:false|n|no|off)$/i.test(`${value}`) ? false : undefined;
});

export function integerIn(min: number, max: number, expected: string): ScalarSchema {
  return scalar(expected, (value) => {
    const number = /^[-+]?\d+$/.test(`${value}`) ? Number(value) : Number.NaN;
    return number >= min && number <= max ? number : undefined;
  });
}

const INT64_MAX = 2 ** 63;
export const integer = integerIn(-INT64_MAX, INT64_MAX, 'an integer');
export const count = integerIn(0, INT64_MAX, 'an integer, 0 or more');

export const decimal: ScalarSchema = {
  ...scalar('a number', (value) => {
    const number = typeof value === 'boolean' || value === '' ? Number.NaN : Number(value);
    return Number.isFinite(number) ? number : undefined;
  }),
  print: shortestFloat32,
};

export const bytes: ScalarSchema = {
  ...scalar('a size such as 512m or 1.5g', (value) =>
    /^-\d+$/.test(`${value}`) ? Number(value) : parseSize(`${value}`.replace(/^\./, '0.')),
  ),
  print: (value: number) => `${value}`,
};

export const duration: ScalarSchema = {
  ...scalar('a duration with a unit, such as 30s or 1m30s', (value) => parseDuration(`${value}`)),
  print: durationText,
};

export const fileMode = scalar('an octal mode such as 0440', (value) => {
  if (typeof value === 'number') return Number.isInteger(value) && value >= 0 ? value : undefined;
  return /^[0-7]{1,11}$/.test(`${value}`) ? Number.parseInt(`${value}`, 8) : undefined;
});

export const ipAddress = scalar('an IP address', (value) =>
  typeof value === 'string' && isIP(value) ? value : undefined,
);

export const hostPath = scalar('a path', (value, scope) =>
  typeof value === 'string' && value !== '' ? absolutePath(value, scope) : undefined,
);

const REMOTE_CONTEXT = /:\/\/|^(?:service:|github\.com\/|git@)/;

export const buildContext = scalar('a path or a URL', (value, scope) => {
  if (typeof value !== 'string') return undefined;
  return REMOTE_CONTEXT.test(value) ? value : absolutePath(value, scope);
});

export function isAbsolutePath(path: string): boolean {
  return isAbsolute(path) || isWindowsPath(path);
}

export function absolutePath(path: string, { directory, home }: Scope): string {
  if (isAbsolutePath(path)) return path;
  if (!path.startsWith('~')) return resolve(directory, path);
  return resolve(home ? join(home, path.slice(1)) : join(directory, path));
}

/** Go's `%v`, which gives a float an exponent sooner than JavaScript does. */
function numberText(value: number, spelling: string | undefined): string {
  const isInteger = Number.isSafeInteger(value) && !/^[^x]*[.e]/i.test(spelling ?? '');
  const exponent = Number(value.toExponential().split('e')[1]);
  if (isInteger || (exponent >= -4 && exponent < 6)) return `${value}`;
  return value.toExponential().replace(/e([-+])(\d)$/, 'e$10$2');
}

function shortestFloat32(value: number): number {
  for (let digits = 1; ; digits++) {
    const rounded = Number(Math.fround(value).toPrecision(digits));
    if (Math.fround(rounded) === Math.fround(value)) return rounded;
  }
}

const SECOND = 1e9;
const UNITS: Readonly<Record<string, number>> = {
  ns: 1,
  us: 1e3,
  µs: 1e3,
  ms: 1e6,
  s: SECOND,
  m: 60 * SECOND,
  h: 3_600 * SECOND,
  d: 86_400 * SECOND,
  w: 604_800 * SECOND,
};

/** Compose adds days and weeks to the notation of the command line. */
function parseDuration(text: string): number | undefined {
  if (text === '0') return 0;
  let [total, length] = [0, 0];
  for (const [part, amount, unit = ''] of text.matchAll(
    /(\d+(?:\.\d*)?|\.\d+)([nuµm]s|[smhdw])/gy,
  )) {
    total += Math.round(Number(amount) * (UNITS[unit] as number));
    length += part.length;
  }
  return length > 0 && length === text.length && total < INT64_MAX ? total : undefined;
}

function durationText(ns: number): string {
  if (ns === 0) return '0s';
  if (ns < 1e3) return `${ns}ns`;
  return ns < 1e6 ? `${ns / 1e3}µs` : formatDuration(ns / 1e6);
}

/** An unset variable yields an empty value, which must not switch an option on. */
export const option: ScalarSchema = {
  kind: 'scalar',
  expected: 'a string, a number or a boolean',
  parse: (value) => (value === '' ? undefined : value),
  printsZero: true,
};

/** A request in parts. Query values that are objects, and header values, are sent as JSON. */
export interface Parts {
  readonly query?: Readonly<Record<string, unknown>>;
  readonly headers?: Readonly<Record<string, unknown>>;
  readonly body?: Readonly<Record<string, unknown>>;
}

export interface Extreme {
  readonly name: string;
  /** Just below the limits: accepted, and slow to take effect. Only the full run has these. */
  readonly isHeavy?: boolean;
  make(): unknown;
}

export interface Field {
  readonly path: readonly (string | number)[];
  readonly extremes: readonly Extreme[];
}

/**
 * In a sample, 1000 is the number that differs between the entries when a list or a map is grown.
 * An object whose key contains it is a map.
 */
const SERIAL = 1000;

const NUMBERS = [-1, 0, 1, 0.5, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 53, 9.2e18, -9.2e18, 1e308];
const HEAVY_NUMBERS = [65_536];
const LAST_NUMBER = /\d+(?=\D*$)/;

/** Suffixes only: a path or an address in a sample must keep pointing into the lab. */
const SUFFIXES: Readonly<Record<string, () => string>> = {
  '300 letters': () => 'a'.repeat(300),
  '60 kB': () => 'a'.repeat(60_000),
  '900 kB': () => 'a'.repeat(900_000),
  '7 MB': () => 'a'.repeat(7_000_000),
  '200 kB of spaces': () => `${' '.repeat(200_000)}!`,
  'control characters': () => '\n\r\t\x1b"\'\\%s😀\ud800',
  'a wide template': () => '{{printf "%100000000d" 1}}',
  'a backtracking pattern': () => `${'(.*)*'.repeat(20)}!`,
};

/** Every number, string, list, map and map key in `value`. */
export function fieldsOf(value: unknown, path: Field['path'] = []): Field[] {
  if (typeof value === 'number') return [{ path, extremes: numbers() }];
  if (typeof value === 'string') return [{ path, extremes: strings(value) }];
  if (typeof value !== 'object' || value === null) return [];
  if (Array.isArray(value)) {
    const extremes = sizes((count) => copies(value[0], count));
    return [{ path, extremes }, ...fieldsOf(value[0], [...path, 0])];
  }
  const entries = Object.entries(value);
  const inner = entries.flatMap(([key, item]) => fieldsOf(item, [...path, key]));
  const entry = entries.find(([key]) => isMapKey(key));
  if (!entry) return inner;
  const keys = strings(entry[0]).map(({ name, make }) => ({
    name: `key: ${name}`,
    make: () => ({ [String(make())]: entry[1] }),
  }));
  const grown = sizes((count) => Object.fromEntries(copies(entry, count)));
  return [{ path, extremes: grown }, { path, extremes: keys }, ...inner];
}

export function isMapKey(key: string): boolean {
  return key.includes(String(SERIAL));
}

export function withValue<T>(root: T, [key, ...rest]: Field['path'], value: unknown): T {
  if (key === undefined) return value as T;
  const copy = (Array.isArray(root) ? [...root] : { ...root }) as Record<string | number, unknown>;
  copy[key] = withValue(copy[key], rest, value);
  return copy as T;
}

/** Objects are merged; of anything else the later one wins. */
export function merged<T>(base: T, more: T): T {
  if (!isObject(base) || !isObject(more)) return more ?? base;
  const entries = Object.entries(more).map(([key, value]) => [key, merged(base[key], value)]);
  return { ...base, ...Object.fromEntries(entries) };
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function numbers(): Extreme[] {
  return [...NUMBERS, ...HEAVY_NUMBERS].map((number) => ({
    name: String(number),
    isHeavy: HEAVY_NUMBERS.includes(number),
    make: () => number,
  }));
}

function strings(sample: string): Extreme[] {
  const digits = LAST_NUMBER.test(sample) ? ['0', '4294967296', '9'.repeat(30)] : [];
  return [
    { name: 'empty', make: () => '' },
    ...Object.entries(SUFFIXES).map(([name, suffix]) => ({ name, make: () => sample + suffix() })),
    ...digits.map((text) => ({
      name: `with ${text}`,
      make: () => sample.replace(LAST_NUMBER, text),
    })),
  ];
}

function sizes(make: (count: number) => unknown): Extreme[] {
  return [0, 1_000, 30_000].map((count) => ({
    name: `${count} entries`,
    isHeavy: count === 1_000,
    make: () => make(count),
  }));
}

function copies<T>(item: T, count: number): T[] {
  const parts = JSON.stringify(item).split(String(SERIAL));
  const texts = Array.from({ length: count }, (_, index) => parts.join(String(SERIAL + index)));
  return JSON.parse(`[${texts.join()}]`);
}

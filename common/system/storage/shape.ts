/**
 * Checks parsed JSON that this program stored. Throws an Error that names the field at `path`.
 * Unknown fields are kept: a later release may add optional ones without a new format version.
 */
export type Shape<T> = (value: unknown, path: string) => T;

/** Every required field of `T` needs a shape, so adding one to a stored type fails to compile. */
type FieldShapes<T> = { readonly [K in keyof T]: Shape<T[K]> };

export const string = matching<string>('a string', (value) => typeof value === 'string');
export const number = matching<number>('a number', (value) => typeof value === 'number');
export const boolean = matching<boolean>('a boolean', (value) => typeof value === 'boolean');

const anyList = matching<unknown[]>('a list', Array.isArray);
const anyObject = matching<Record<string, unknown>>(
  'an object',
  (value) => typeof value === 'object' && value !== null && !Array.isArray(value),
);

export function oneOf<const T>(...choices: readonly T[]): Shape<T> {
  return matching(`one of ${choices.join(', ')}`, (value) => choices.includes(value as T));
}

export function optional<T>(shape: Shape<T>): Shape<T | undefined> {
  return (value, path) => (value === undefined ? undefined : shape(value, path));
}

export function listOf<T>(item: Shape<T>): Shape<T[]> {
  return (value, path) => anyList(value, path).map((each, i) => item(each, `${path}[${i}]`));
}

export function mapOf<T>(item: Shape<T>): Shape<Record<string, T>> {
  return (value, path) => {
    for (const [key, each] of Object.entries(anyObject(value, path))) item(each, at(path, key));
    return value as Record<string, T>;
  };
}

export function object<T extends object>(fields: FieldShapes<T>): Shape<T> {
  const shapes = Object.entries<Shape<unknown>>(fields);
  return (value, path) => {
    const found = anyObject(value, path);
    for (const [key, shape] of shapes) shape(found[key], at(path, key));
    return value as T;
  };
}

/** An object whose fields are not checked, such as a client's request that is stored as it came. */
export function opaque<T extends object>(): Shape<T> {
  return anyObject as Shape<T>;
}

function matching<T>(wanted: string, matches: (value: unknown) => boolean): Shape<T> {
  return (value, path) => {
    if (matches(value)) return value as T;
    // Never include the value: it may be a secret key.
    throw new Error(`${path || 'it'} is ${value === undefined ? 'missing' : `not ${wanted}`}`);
  };
}

function at(path: string, key: string): string {
  return path ? `${path}.${key}` : key;
}

// The building blocks of the allow-list.
import type { Context } from './scope.ts';

/** Yields what is wrong with a value. */
export type Rule<V> = (value: V, context: Context) => Iterable<string>;

/** For a field whose every value stays within the workload. */
export const harmless: Rule<unknown> = () => [];

/** A rule for each field: a new one does not compile until it has its own, and is refused at run time. */
export function fields<T extends object>(
  rules: { readonly [K in keyof T]-?: Rule<T[K]> },
): Rule<T | undefined> {
  return function* (object, context) {
    for (const [key, value] of Object.entries(object ?? {})) {
      if (value === undefined) continue;
      const rule = Object.hasOwn(rules, key) ? (rules[key as keyof T] as Rule<unknown>) : undefined;
      yield* rule ? rule(value, context) : [`it has the unknown field ${key}`];
    }
  };
}

export function each<V>(rule: Rule<V>): Rule<readonly V[]> {
  return function* (values, context) {
    for (const value of values) yield* rule(value, context);
  };
}

export function refusedIf<V>(isRefused: (value: V) => unknown, violation: string): Rule<V> {
  return (value) => (isRefused(value) ? [violation] : []);
}

/** For a map of options. Its values may be credentials, and are never quoted. */
export function keysAmong(allowed: RegExp, what: string): Rule<Readonly<Record<string, string>>> {
  return (options) =>
    Object.keys(options)
      .filter((key) => !allowed.test(key))
      .map((key) => `it sets the ${what} ${key}`);
}

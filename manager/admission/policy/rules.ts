// The building blocks of the allow-list.
import type { Context } from './scope.ts';

/** Something that only an admin may put in a spec. Capability and value identify it. */
export interface Privilege {
  /** Such as `host path`, `log driver` or `network`. */
  readonly capability: string;
  /** Plain data, compared deeply. It may hold credentials, so no message quotes it. */
  readonly value: unknown;
  /** The same privilege without this flag includes it. */
  readonly readOnly?: boolean;
  readonly message: string;
}

/** A string is a refusal that no privilege of the current spec lifts. */
export type Violation = Privilege | string;

/** Yields what a value needs beyond a deployer's rights. */
export type Rule<V> = (value: V, context: Context) => Iterable<Violation>;

/** For a field whose every value stays within the workload. */
export const harmless: Rule<unknown> = () => [];

export function privilege(capability: string, value: unknown, message: string): Privilege {
  return { capability, value, message };
}

export function messageOf(violation: Violation): string {
  return typeof violation === 'string' ? violation : violation.message;
}

/** Turns each of `reasons` into the need for one privilege. */
export function* asPrivilege(
  needed: Omit<Privilege, 'message'>,
  reasons: Iterable<Violation>,
): Iterable<Privilege> {
  for (const reason of reasons) yield { ...needed, message: messageOf(reason) };
}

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

/** For a field whose whole value is the privilege. */
export function privilegedIf<V>(
  isPrivileged: (value: V) => unknown,
  capability: string,
  message: string,
): Rule<V> {
  return (value) => (isPrivileged(value) ? [privilege(capability, value, message)] : []);
}

/** For a map of options. Its values may be credentials, and are never quoted. */
export function keysAmong(allowed: RegExp, what: string): Rule<Readonly<Record<string, string>>> {
  return (options) =>
    Object.entries(options)
      .filter(([key]) => !allowed.test(key))
      .map(([key, value]) => privilege(what, [key, value], `it sets the ${what} ${key}`));
}

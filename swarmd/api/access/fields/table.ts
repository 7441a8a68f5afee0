// The notation of the field tables, which say what a caller who is not an admin reads of a response.
import type { Caller } from '../../../../common/api/access/roles.ts';
import type { ReadTx } from '../../../../manager/index.ts';

export interface Reader {
  readonly caller: Caller;
  /** The object that the URL names. */
  readonly ref: string;
  /** The stack that owns the value being read; undefined for the admins, null for a standalone container. */
  readonly stack?: string | null | undefined;
  /** Returns undefined on a node without a store. */
  readonly view: <T>(read: (tx: ReadTx) => T) => T | undefined;
}

/** What the reader gets of a field, and of everything below it. It never changes its argument. */
export type Rule = (value: unknown, reader: Reader) => unknown;

/** The key under which a table finds the stack that owns an object, for the rules below it. */
export const STACK: unique symbol = Symbol('stack');

/**
 * A string lists public fields, separated by white space: scalars, and lists or maps of scalars.
 * An object has that list under `$`, and a table for each other field; `*` is every value of a map.
 * The table of a list is that of its items.
 */
export type Fields = string | Rule | ObjectFields;

export interface ObjectFields {
  readonly [field: string]: Fields;
  readonly [STACK]?: (value: never, reader: Reader) => Reader['stack'];
}

/** Does not compile while `T` has a field that the table lacks. The error names it under `undecided`. */
export function fieldsOf<T>(): <const F extends Fields>(fields: F & Complete<T, F>) => F {
  return (fields) => fields;
}

/** The table as one rule; undefined if all of its fields are public. */
export function compile(fields: Fields): Rule | undefined {
  if (typeof fields !== 'object') return typeof fields === 'string' ? undefined : fields;
  const rules = Object.entries(fields).flatMap(([key, child]) => {
    const rule = compile(child);
    return rule ? [{ key, rule }] : [];
  });
  if (rules.length === 0) return undefined;
  const stackOf = fields[STACK];
  return function apply(value, outer): unknown {
    if (Array.isArray(value)) return value.map((item) => apply(item, outer));
    if (typeof value !== 'object' || value === null) return value;
    const reader = stackOf ? { ...outer, stack: stackOf(value as never, outer) } : outer;
    const result: Record<string, unknown> = { ...value };
    for (const { key, rule } of rules) {
      for (const name of key === '*' ? Object.keys(result) : [key]) {
        if (result[name] !== undefined) result[name] = rule(result[name], reader);
      }
    }
    return result;
  };
}

type Complete<T, F> = [Undecided<T, F, ''>] extends [never]
  ? unknown
  : { undecided: Undecided<T, F, ''> };

/** The paths of the fields of `T` that the table `F` lacks. */
type Undecided<T, F, Path extends string> = F extends Rule
  ? never
  : T extends readonly (infer Item)[]
    ? Undecided<Item, F, Path>
    : T extends object
      ? string extends keyof T
        ? Undecided<T[keyof T], F extends { '*': infer Each } ? Each : '', `${Path}.*`>
        : { [K in keyof T & string]: UndecidedField<T[K], F, K, `${Path}.${K}`> }[keyof T & string]
      : never;

type UndecidedField<V, F, K extends string, Path extends string> =
  F extends Record<K, infer Child>
    ? Undecided<V, Child, Path>
    : ` ${PublicList<F>} ` extends `${string} ${K}${' ' | '\n'}${string}`
      ? Undecided<V, '', Path>
      : Path;

type PublicList<F> = F extends string ? F : F extends { $: infer List extends string } ? List : '';

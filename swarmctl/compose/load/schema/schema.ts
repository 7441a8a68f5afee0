/** The vocabulary in which `spec.ts` describes Compose files. Decoding, merging and printing walk it. */
import type { ModelPath } from '../../project.ts';
import type { Budget } from '../budget.ts';
import type { Position, Scalar, Tree } from '../tree.ts';

/** What the values of one file are resolved against. */
export interface Scope {
  /** The base of relative paths. */
  readonly directory: string;
  readonly home: string | undefined;
  readonly environment: ReadonlyMap<string, string>;
  readonly budget: Budget;
  warn(at: Position, message: string): void;
}

export type Format = 'json' | 'yaml';

interface Common {
  /** Completes "must be …" in errors. */
  readonly expected?: string;
  /** Rewrites a short form as the long one, and returns any other value unchanged. */
  readonly expand?: (tree: Tree, scope: Scope, path: ModelPath) => Tree;
  /** Applies defaults and checks, once all files of a project are merged. */
  readonly complete?: (tree: Tree, scope: Scope, path: ModelPath) => Tree;
  /** Whether an override replaces the base instead of merging with it. */
  readonly replaces?: (base: Tree, override: Tree) => boolean;
  readonly isNullable?: boolean;
  /** Set by the loader, never written in a file or printed. */
  readonly isInternal?: boolean;
  /** Printed even if false, zero or empty. */
  readonly printsZero?: boolean;
  /** Printed in JSON in place of a missing value. */
  readonly printsAbsent?: unknown;
  /** Adjusts the printed value. */
  readonly print?: (value: never, format: Format) => unknown;
}

export interface ScalarSchema extends Common {
  readonly kind: 'scalar';
  readonly expected: string;
  /** Undefined if the value is invalid. */
  readonly parse: (value: NonNullable<Scalar>, scope: Scope, tree: Tree) => Scalar | undefined;
  /** The valid values, if they are few. */
  readonly choices?: readonly string[];
  /** The schema that applies if the value is a mapping. */
  readonly orMapping?: ObjectSchema;
}

export interface ListSchema extends Common {
  readonly kind: 'list';
  readonly item: Schema;
  /** Of the items with one identity, the last takes the place of the first. */
  readonly identity?: (item: Tree) => string;
  /** Items with one identity are merged instead. */
  readonly mergesItems?: boolean;
}

/** A mapping whose keys the user chooses. */
export interface MapSchema extends Common {
  readonly kind: 'map';
  readonly entry: Schema;
  /** Keys are names of services or resources. */
  readonly hasNames?: boolean;
}

/** A mapping with fixed keys, and any `x-` keys. */
export interface ObjectSchema extends Common {
  readonly kind: 'object';
  readonly fields: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly defaults?: Readonly<Record<string, Scalar>>;
}

export type Schema = ScalarSchema | ListSchema | MapSchema | ObjectSchema;

type Options<S extends Schema> = Partial<Omit<S, 'kind'>>;

export function list(item: Schema, options: Options<ListSchema> = {}): ListSchema {
  return { kind: 'list', item, ...options };
}

export function map(entry: Schema, options: Options<MapSchema> = {}): MapSchema {
  return { kind: 'map', entry, ...options };
}

export function object(
  fields: ObjectSchema['fields'],
  options: Options<ObjectSchema> = {},
): ObjectSchema {
  return { kind: 'object', fields, ...options };
}

/** The schema of a mapping's entry; undefined for `x-` keys, which may hold anything. */
export function entrySchema(schema: Schema | undefined, key: string): Schema | undefined {
  if (schema?.kind === 'map') return schema.entry;
  return schema?.kind === 'object' && Object.hasOwn(schema.fields, key)
    ? schema.fields[key]
    : undefined;
}

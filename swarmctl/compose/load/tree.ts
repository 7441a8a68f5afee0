/** Immutable YAML values that remember where they were written. */
import type { LineCounter } from 'yaml';
import { closestWord } from '../../../common/base/spelling.ts';
import { ComposeError } from '../compose-error.ts';
import type { ModelPath } from '../project.ts';

export interface SourceFile {
  /** As shown in messages. */
  readonly name: string;
  readonly lines: LineCounter;
}

export interface Position {
  readonly file: SourceFile;
  readonly offset: number;
}

/** An integer is a bigint only where a number would lose digits. */
export type Scalar = string | number | bigint | boolean | null;
export type Entries = ReadonlyMap<string, Tree>;

export interface Tree {
  readonly value: Scalar | readonly Tree[] | Entries;
  /** For an entry of a mapping, the position of its key. */
  readonly at: Position;
  readonly tag?: '!reset' | '!override';
  /** How an unquoted number was spelled. */
  readonly spelling?: string;
}

export const isList = (value: Tree['value']): value is readonly Tree[] => Array.isArray(value);
export const isMapping = (value: Tree['value']): value is Entries => value instanceof Map;

export function entriesOf(tree: Tree | undefined): Entries {
  return tree && isMapping(tree.value) ? tree.value : new Map();
}

export function itemsOf(tree: Tree | undefined): readonly Tree[] {
  return tree && isList(tree.value) ? tree.value : [];
}

export function child(tree: Tree | undefined, key: string | number): Tree | undefined {
  return typeof key === 'number' ? itemsOf(tree)[key] : entriesOf(tree).get(key);
}

export function textAt(tree: Tree | undefined, key: string): string | undefined {
  const value = child(tree, key)?.value;
  return typeof value === 'string' ? value : undefined;
}

export function withEntries(tree: Tree, entries: Iterable<readonly [string, Tree]>): Tree {
  return { at: tree.at, value: new Map([...entriesOf(tree), ...entries]) };
}

export function without(tree: Tree, ...keys: string[]): Tree {
  const kept = [...entriesOf(tree)].filter(([key]) => !keys.includes(key));
  return { at: tree.at, value: new Map(kept) };
}

/** A tree of plain data, all at one position. Undefined properties are left out. */
export function treeOf(data: unknown, at: Position): Tree {
  if (Array.isArray(data)) return { at, value: data.map((item) => treeOf(item, at)) };
  if (typeof data !== 'object' || data === null) return { at, value: data as Scalar };
  const defined = Object.entries(data).filter(([, value]) => value !== undefined);
  return { at, value: new Map(defined.map(([key, value]) => [key, treeOf(value, at)])) };
}

export function plain({ value }: Tree): unknown {
  if (isList(value)) return value.map(plain);
  if (isMapping(value)) return Object.fromEntries([...value].map(([key, v]) => [key, plain(v)]));
  return typeof value === 'bigint' ? Number(value) : value;
}

/** Equal for equal values, whatever the order of their keys. */
export function fingerprint({ value }: Tree): string {
  if (isList(value)) return `[${value.map(fingerprint)}]`;
  if (!isMapping(value)) return typeof value === 'string' ? JSON.stringify(value) : `${value}`;
  return `{${[...value].map(([key, v]) => `${JSON.stringify(key)}:${fingerprint(v)}`).sort()}}`;
}

/** The value at `path`, or its nearest ancestor. */
export function nearest(root: Tree, path: ModelPath): Tree {
  let tree = root;
  for (const key of path) {
    const next = child(tree, key);
    if (!next) break;
    tree = next;
  }
  return tree;
}

export function locationOf({ file, offset }: Position): string {
  const { line, col } = file.lines.linePos(offset);
  return `${file.name}:${line}:${col}`;
}

export function errorAt(at: Position, problem: string): ComposeError {
  return new ComposeError(locationOf(at), problem);
}

/** `services.web.ports[0]` */
export function pathText(path: ModelPath): string {
  const steps = path.map((key) => (typeof key === 'number' ? `[${key}]` : `.${key}`));
  return steps.join('').slice(1) || 'the top level';
}

/** The end of a message about an unknown word; empty if no known one is close. */
export function suggestion(word: string, known: Iterable<string>): string {
  const closest = closestWord(word, [...known]);
  return closest === undefined ? '' : `; did you mean "${closest}"?`;
}

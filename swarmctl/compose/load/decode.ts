/** Validates trees against the schema and rewrites them in long form. */
import type { ModelPath } from '../project.ts';
import { uniqueItems } from './merge.ts';
import {
  entrySchema,
  type MapSchema,
  type ObjectSchema,
  type Schema,
  type Scope,
} from './schema/schema.ts';
import { errorAt, isList, isMapping, pathText, suggestion, type Tree, treeOf } from './tree.ts';

const NAME = /^[\w.-]+$/;

/** Keys of the file formats 1 and 2 that the specification dropped. */
const SUCCESSORS: ReadonlyMap<string, string> = new Map([
  ['dockerfile', 'build.dockerfile'],
  ['log_driver', 'logging.driver'],
  ['log_opt', 'logging.options'],
  ['net', 'network_mode'],
  ['env', 'environment'],
]);

/**
 * Decodes what one file says. Nulls and missing keys pass, since another file may supply the value;
 * `complete` refuses those that remain.
 */
export function decode(schema: Schema | undefined, raw: Tree, scope: Scope, path: ModelPath): Tree {
  if (raw.value === null) return { at: raw.at, value: null };
  const tree = schema?.expand?.(raw, scope, path) ?? raw;
  if (schema?.kind === 'scalar' && schema.orMapping && isMapping(tree.value)) {
    return decode(schema.orMapping, tree, scope, path);
  }
  const { at, value } = tree;
  if (isList(value)) {
    if (schema && schema.kind !== 'list') throw mismatch(schema, raw, path);
    const items = value
      .filter(({ tag }) => tag !== '!reset')
      .map((item, index) => decode(schema?.item, item, scope, [...path, index]));
    return { at, value: schema ? uniqueItems(schema, items) : items };
  }
  if (isMapping(value)) {
    if (schema?.kind === 'list' || schema?.kind === 'scalar') throw mismatch(schema, raw, path);
    const entries = new Map<string, Tree>();
    for (const [key, entry] of value) {
      if (schema) checkKey(schema, key, entry, path);
      if (entry.tag === '!reset') continue;
      entries.set(key, decode(entrySchema(schema, key), entry, scope, [...path, key]));
    }
    return { at, value: entries };
  }
  if (!schema || value === null) return { at, value };
  const parsed = schema.kind === 'scalar' ? schema.parse(value, scope, tree) : undefined;
  if (parsed === undefined) throw mismatch(schema, raw, path);
  return { at, value: parsed };
}

/** Applies defaults to a merged tree, and checks what only the merged tree can show. */
export function complete(
  schema: Schema | undefined,
  tree: Tree,
  scope: Scope,
  path: ModelPath,
): Tree {
  if (!schema) return tree;
  const { at, value } = tree;
  if (schema.kind === 'scalar' && isMapping(value))
    return complete(schema.orMapping, tree, scope, path);
  if (value === null && !schema.isNullable) throw mismatch(schema, tree, path);
  let result = tree;
  if (isList(value) && schema.kind === 'list') {
    const items = value.map((item, i) => complete(schema.item, item, scope, [...path, i]));
    result = { at, value: items };
  } else if (isMapping(value)) {
    const entries = new Map<string, Tree>();
    for (const [key, entry] of value) {
      const done = complete(entrySchema(schema, key), entry, scope, [...path, key]);
      if (done.value !== null || schema.kind === 'map' || key.startsWith('x-')) {
        entries.set(key, done);
      }
    }
    if (schema.kind === 'object') {
      const missing = schema.required?.find((key) => !entries.has(key));
      if (missing) throw errorAt(at, `${pathText(path)} needs the key "${missing}"`);
      for (const [key, fallback] of Object.entries(schema.defaults ?? {})) {
        if (!entries.has(key)) entries.set(key, treeOf(fallback, at));
      }
    }
    result = { at, value: entries };
  }
  return schema.complete?.(result, scope, path) ?? result;
}

function checkKey(schema: MapSchema | ObjectSchema, key: string, entry: Tree, path: ModelPath) {
  if (schema.kind === 'map') {
    if (!schema.hasNames || NAME.test(key)) return;
    const rule = 'use letters, digits, ".", "_" and "-"';
    throw errorAt(entry.at, `invalid name "${key}" in ${pathText(path)}: ${rule}`);
  }
  if (key.startsWith('x-') || Object.hasOwn(schema.fields, key)) return;
  const where = path.length === 0 ? 'at the top level' : `in ${pathText(path)}`;
  throw errorAt(entry.at, `unknown key "${key}" ${where}${keyHint(schema, key, entry, path)}`);
}

function keyHint({ fields }: ObjectSchema, key: string, entry: Tree, path: ModelPath): string {
  const misspelled = suggestion(key, Object.keys(fields));
  const parent = Object.keys(fields).find((name) => {
    const field = fields[name];
    return field?.kind === 'object' && Object.hasOwn(field.fields, key);
  });
  const isService =
    isMapping(entry.value) && (entry.value.has('image') || entry.value.has('build'));
  if (isService) return `; a service belongs directly under "services"`;
  const successor = path.length === 2 ? SUCCESSORS.get(key) : undefined;
  if (successor) return `; did you mean "${successor}"?`;
  return misspelled || (parent ? `; did you mean "${parent}.${key}"?` : '');
}

/** Quotes a value only if it should be one of a few words, since any other may be a secret. */
function mismatch(schema: Schema, { at, value }: Tree, path: ModelPath): Error {
  const expected = schema.expected ?? (schema.kind === 'list' ? 'a list' : 'a mapping');
  const problem = `${pathText(path)} must be ${expected}`;
  if (value === null || value === '') return errorAt(at, `${problem}, but is empty`);
  if (isList(value)) return errorAt(at, `${problem}, not a list`);
  if (isMapping(value)) {
    const remedy = typeof path.at(-1) === 'number' ? '; quote an item that contains ": "' : '';
    return errorAt(at, `${problem}, not a mapping${remedy}`);
  }
  if (schema.kind !== 'scalar' || !schema.choices) return errorAt(at, problem);
  return errorAt(at, `${problem}, not "${value}"${suggestion(`${value}`, schema.choices)}`);
}

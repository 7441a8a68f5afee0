/** Merges decoded trees, for override files, `extends` and `include`. */
import { entrySchema, type ListSchema, type Schema } from './schema/schema.ts';
import { fingerprint, isList, isMapping, type Tree } from './tree.ts';

/** Mappings merge by key, lists append what is new, and other values are replaced. */
export function merge(schema: Schema | undefined, base: Tree, override: Tree): Tree {
  if (schema?.replaces?.(base, override)) return override;
  const [old, value] = [base.value, override.value];
  if (value === null) return base;
  if (isMapping(old) && isMapping(value)) {
    const entries = new Map(old);
    for (const [key, entry] of value) {
      const before = entries.get(key);
      entries.set(key, before ? merge(entrySchema(schema, key), before, entry) : entry);
    }
    return { at: base.at, value: entries };
  }
  if (!isList(old) || !isList(value)) return override;
  if (schema?.kind === 'list' && schema.identity) {
    return { at: base.at, value: uniqueItems(schema, [...old, ...value]) };
  }
  const seen = new Set(old.map(fingerprint));
  const items = [...old];
  for (const item of value) {
    const count = seen.size;
    if (seen.add(fingerprint(item)).size > count) items.push(item);
  }
  return { at: base.at, value: items };
}

export function uniqueItems(schema: ListSchema, items: readonly Tree[]): readonly Tree[] {
  if (!schema.identity) return items;
  const unique = new Map<string, Tree>();
  for (const item of items) {
    const identity = schema.identity(item);
    const before = schema.mergesItems && unique.get(identity);
    unique.set(identity, before ? merge(schema.item, before, item) : item);
  }
  return [...unique.values()];
}

/** Removes from `base` what the undecoded `override` tags with `!reset` or `!override`. */
export function withoutTagged(base: Tree, override: Tree | undefined): Tree {
  if (!override || !isMapping(base.value) || !isMapping(override.value)) return base;
  const entries = new Map(base.value);
  for (const [key, entry] of override.value) {
    const before = entries.get(key);
    if (entry.tag) entries.delete(key);
    else if (before) entries.set(key, withoutTagged(before, entry));
  }
  return { at: base.at, value: entries };
}

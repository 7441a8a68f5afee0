// Values in Compose's notation.
import { STACK_IMAGE_LABEL, STACK_LABEL } from '../../common/api/stacks/stack.ts';
import { formatDuration } from '../../common/formats/duration.ts';
import { exactSize } from '../../common/formats/units.ts';

export type Mapping = Record<string, unknown>;
export type Labels = Readonly<Record<string, string>>;

/** Without undefined values, and without the lists and mappings that are then empty. */
export function pruned(mapping: Mapping): Mapping {
  const prune = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) return value;
    const result = Array.isArray(value) ? value.map(prune) : pruned(value as Mapping);
    return Object.keys(result).length > 0 ? result : undefined;
  };
  const entries = Object.entries(mapping).map(([key, value]) => [key, prune(value)]);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

/** Without those that every deploy adds, and without `taken`, which have keys of their own. */
export function userLabels(labels: Labels = {}, taken: readonly string[] = []): Labels {
  const omitted = [STACK_LABEL, STACK_IMAGE_LABEL, ...taken];
  return Object.fromEntries(Object.entries(labels).filter(([key]) => !omitted.includes(key)));
}

export function duration(ns: number | undefined): string | undefined {
  if (ns === undefined) return undefined;
  return ns === 0 ? '0s' : formatDuration(ns / 1e6);
}

/** `512m`. */
export function size(bytes: number | undefined): string | undefined {
  return bytes
    ? exactSize(bytes)
        .replace(/ (.).*/, '$1')
        .toLowerCase()
    : undefined;
}

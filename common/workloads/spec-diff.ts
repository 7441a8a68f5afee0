// Compares specs. Stack plans, access checks, the audit log and the dashboard format the result.

import { stringifyJson } from '../formats/json/exact.ts';
import { isLargeInteger } from '../formats/json/large-integer.ts';
import { exactSize } from '../formats/units.ts';

/** A field that differs. `from` or `to` is undefined if that spec does not set it. */
export interface FieldDifference {
  readonly path: string;
  readonly from: unknown;
  readonly to: unknown;
}

export interface DiffOptions {
  /** A value that fails this test counts as absent. */
  readonly isSet?: (value: unknown) => boolean;
}

/** The leaves in which two service specs of the API differ. A list of strings is one leaf. */
export function diffSpecs(
  before: object,
  after: object,
  options: DiffOptions = {},
): FieldDifference[] {
  const [from, to] = [leavesOf(before, options), leavesOf(after, options)];
  return [...new Set([...from.keys(), ...to.keys()])]
    .map((path) => ({ path, from: from.get(path), to: to.get(path) }))
    .filter((field) => stringifyJson(field.from) !== stringifyJson(field.to));
}

/** The API has these in nanoseconds. */
export function isDurationField(path: string): boolean {
  return /(Delay|Monitor|Window|Interval|Timeout|Period)$/.test(path);
}

/** The value of a limit or reservation with its unit; any other value as it is. */
export function withResourceUnit(path: string, value: string): string {
  const [, field] = /Resources\.(?:Limits|Reservations)\.(NanoCPUs|MemoryBytes)$/.exec(path) ?? [];
  if (!field || !/^\d+$/.test(value)) return value;
  return field === 'NanoCPUs' ? `${Number(value) / 1e9} CPU` : exactSize(Number(value));
}

/** Equal for values that differ only by a round trip through the API: key order, unset against empty fields. */
export function comparisonKey(value: unknown): string {
  return JSON.stringify(canonical(value)) ?? '';
}

function leavesOf(spec: object, { isSet = () => true }: DiffOptions): Map<string, unknown> {
  const leaves = new Map<string, unknown>();
  const add = (path: string, value: unknown): void => {
    if (isSet(value)) leaves.set(path, value);
  };
  const visit = (path: string, value: unknown): void => {
    if (value === undefined || value === null) return;
    const items = Array.isArray(value) ? value : [];
    if (path.endsWith('.ContainerSpec.Env') && Array.isArray(value)) {
      for (const entry of items) add(`${path}.${entry.split('=', 1)[0]}`, entry);
    } else if (items.some(isObject)) {
      for (const [index, item] of items.entries())
        visit(`${path}[${identityOf(item) ?? index}]`, item);
    } else if (isObject(value)) {
      const entries = Object.entries(value);
      if (entries.length === 0 && path.startsWith('Mode.')) add(path, value);
      for (const [key, field] of entries) visit(path ? `${path}.${key}` : key, field);
    } else add(path, value);
  };
  visit('', spec);
  return leaves;
}

/** Mounts, networks, secrets and configs go by their target and sidecars by name, so that an insertion shifts no other. */
function identityOf(item: {
  Name?: string;
  ContainerSpec?: object;
  Target?: string;
  File?: { Name?: string };
}): string | undefined {
  return item.ContainerSpec ? item.Name : (item.Target ?? item.File?.Name);
}

function isObject(value: unknown): value is object {
  return (
    typeof value === 'object' && value !== null && !Array.isArray(value) && !isLargeInteger(value)
  );
}

function canonical(value: unknown): unknown {
  if (value instanceof Uint8Array) return value.join() || undefined;
  if (typeof value !== 'object' || value === null) return value || undefined;
  const entries = Object.entries(value)
    .map(([key, field]) => [key, canonical(field)] as const)
    .filter(([, field]) => field !== undefined);
  return entries.length > 0 ? entries.sort(([a], [b]) => (a < b ? -1 : 1)) : undefined;
}

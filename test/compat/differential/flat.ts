/** What stands at the ends of a JSON value; of lists and objects only empty ones. */
export type Leaf = string | number | boolean | null | readonly never[] | Readonly<object>;

/** An answer as its leaves by path: `status`, `message`, `Spec.Labels.a`, `0.Names.1`. */
export type Flat = Readonly<Record<string, Leaf>>;

export interface Difference {
  readonly path: string;
  /** Undefined where the field is absent. */
  readonly theirs: Leaf | undefined;
  readonly ours: Leaf | undefined;
}

export function flatten(value: unknown, path = ''): Flat {
  const flat: Record<string, Leaf> = {};
  collect(value, path, flat);
  return flat;
}

function collect(value: unknown, path: string, into: Record<string, Leaf>): void {
  const entries = typeof value === 'object' && value !== null ? Object.entries(value) : [];
  if (entries.length === 0) into[path] = value as Leaf;
  for (const [key, child] of entries) collect(child, path ? `${path}.${key}` : key, into);
}

export function differencesOf(theirs: Flat, ours: Flat): Difference[] {
  return [...new Set([...Object.keys(theirs), ...Object.keys(ours)])]
    .filter((path) => !isSameLeaf(theirs[path], ours[path]))
    .map((path) => ({ path, theirs: theirs[path], ours: ours[path] }));
}

export function isSameLeaf(a: Leaf | undefined, b: Leaf | undefined): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

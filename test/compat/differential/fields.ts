/** A typical value of a field, then values of the right type that cannot be meant. */
export type Values = readonly [typical: unknown, ...bad: readonly unknown[]];

/** A request body in which one field after another is varied. */
export interface Body {
  /** The least that is accepted. */
  readonly minimal: object;
  /** By path: `HostConfig.Memory`, `Mounts.0.Type`. Items of lists must be in `minimal`. */
  readonly fields: Readonly<Record<string, Values>>;
}

export interface Variation {
  readonly name: string;
  readonly body: object;
}

/** The minimal body, then one body for each field and kind of value. */
export function variationsOf({ minimal, fields }: Body): Variation[] {
  const varied = Object.entries(fields).flatMap(([path, values]) =>
    fieldVariations(minimal, path, values),
  );
  return [{ name: 'minimal', body: minimal }, ...varied];
}

function fieldVariations(minimal: object, path: string, [typical, ...bad]: Values): Variation[] {
  const keys = path.split('.');
  const absent = put(minimal, keys, undefined) as object;
  const kinds: [kind: string, value: unknown][] = [
    ['typical', typical],
    ['null', null],
    ['zero', zeroOf(typical)],
    ['wrong type', typeof typical === 'string' ? 7 : 'x'],
    ...(typeof typical === 'number' ? [['negative', -1] as [string, unknown]] : []),
    ...bad.map((value): [string, unknown] => [JSON.stringify(value), value]),
  ];
  const upperCase = [...keys.slice(0, -1), keys.at(-1)!.toUpperCase()];
  const variations = [
    ...(isSame(absent, minimal) ? [] : [{ name: `${path}: absent`, body: absent }]),
    ...kinds.map(([kind, value]) => ({
      name: `${path}: ${kind}`,
      body: put(minimal, keys, value) as object,
    })),
    { name: `${path}: upper case`, body: put(absent, upperCase, typical) as object },
  ];
  return variations.filter(
    ({ body }, index) => variations.findIndex((other) => isSame(other.body, body)) === index,
  );
}

function zeroOf(value: unknown): unknown {
  if (Array.isArray(value)) return [];
  if (typeof value === 'object') return {};
  return { string: '', number: 0, boolean: false }[typeof value as string];
}

/** `node` with `value` at the path; `undefined` removes the field. */
function put(node: unknown, [key = '', ...rest]: readonly string[], value: unknown): unknown {
  const child = (node as Record<string, unknown> | undefined)?.[key];
  if (child === undefined && value === undefined) return node;
  const changed = rest.length === 0 ? value : put(child, rest, value);
  if (Array.isArray(node)) return node.map((item, i) => (String(i) === key ? changed : item));
  const { [key]: _, ...others } = (node ?? {}) as Record<string, unknown>;
  return changed === undefined ? others : { ...others, [key]: changed };
}

function isSame(a: object, b: object): boolean {
  return JSON.stringify(sorted(a)) === JSON.stringify(sorted(b));
}

function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (typeof value !== 'object' || value === null) return value;
  const names = Object.keys(value).sort();
  return Object.fromEntries(names.map((name) => [name, sorted((value as never)[name])]));
}

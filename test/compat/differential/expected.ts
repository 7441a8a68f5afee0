import { type Flat, isSameLeaf, type Leaf } from './flat.ts';
import type { Answers } from './play.ts';
import type { Case } from './request.ts';

/**
 * The status, with the leaves that differ from the first answer of the same request and status;
 * `-` lists those that this one lacks. Null for a step that was left out.
 */
type Recorded = null | number | readonly [status: number, changes: Readonly<Record<string, Leaf>>];

export interface Expected {
  /** Its release. */
  readonly engine: string;
  readonly answers: Readonly<Record<string, readonly Recorded[]>>;
}

/** Answers in the order of `cases`, as a text with one line for each. */
export function encode(engine: string, cases: readonly Case[], all: readonly Answers[]): string {
  const bases = new Map<string, Flat>();
  const lines = cases.map(({ name, steps }, index) => {
    const recorded = steps.map((step, at) => {
      const flat = all[index]?.[at];
      return flat ? changesOf(flat, baseOf(bases, step, flat['status'], flat)) : null;
    });
    return `${JSON.stringify(name)}:${JSON.stringify(recorded)}`;
  });
  return `{"engine":${JSON.stringify(engine)},"answers":{\n${lines.join(',\n')}\n}}\n`;
}

/** The answers by the name of the case. Cases that were not there when it was recorded are left out. */
export function decode({ answers }: Expected, cases: readonly Case[]): Map<string, Answers> {
  const bases = new Map<string, Flat>();
  const known = cases.filter(({ name }) => answers[name]);
  return new Map(
    known.map(({ name, steps }) => [
      name,
      steps.map((step, at) => {
        const recorded = answers[name]?.[at] ?? null;
        if (recorded === null) return undefined;
        const [status, changes] = typeof recorded === 'number' ? [recorded, {}] : recorded;
        const { '-': absent = [], ...changed } = changes as Record<string, Leaf>;
        const flat = { ...bases.get(keyOf(step, status)), status, ...changed };
        for (const path of absent as readonly string[]) delete (flat as Record<string, Leaf>)[path];
        baseOf(bases, step, status, flat);
        return flat;
      }),
    ]),
  );
}

/** The first answer of this request and status; `flat` becomes it when there is none. */
function baseOf(bases: Map<string, Flat>, step: Step, status: unknown, flat: Flat): Flat {
  const key = keyOf(step, status);
  const base = bases.get(key);
  if (!base) bases.set(key, flat);
  return base ?? {};
}

type Step = Case['steps'][number];

function keyOf({ method, path }: Step, status: unknown): string {
  return `${status} ${method} ${path}`;
}

function changesOf({ status, ...flat }: Flat, base: Flat): Recorded {
  const changed = Object.entries(flat).filter(([path, leaf]) => !isSameLeaf(leaf, base[path]));
  const absent = Object.keys(base).filter((path) => path !== 'status' && !(path in flat));
  const changes = [...changed, ...(absent.length > 0 ? [['-', absent]] : [])];
  const code = status as number;
  return changes.length === 0 ? code : [code, Object.fromEntries(changes)];
}

import { NOTHING, type Ruleset, type RulesetPart } from './ruleset.ts';

/** A summary of an nftables table in the kernel, enough to detect drift. */
export interface TableState {
  /** Rule count by chain name. */
  readonly chains: ReadonlyMap<string, number>;
  /** Element count by map or set name. */
  readonly maps: ReadonlyMap<string, number>;
  /** Changes with the contents, even if no count does. */
  readonly digest: string;
}

/** Describes missing or extra chains, rules and elements; undefined if there is no drift. */
export function driftOf(
  wanted: Ruleset,
  state: TableState | undefined,
  parts: readonly RulesetPart[] = [],
): string | undefined {
  const name = `table ${wanted.family} ${wanted.table}`;
  if (!state) return `${name} is missing`;
  const own = parts.filter(({ family }) => family === wanted.family);
  const chains = [wanted, ...own.filter((part) => part.chains)]
    .flatMap((part) => Object.entries(part.chains ?? {}))
    .map(([chain, { rules }]) => [chain, rules.length] as const);
  const maps = Object.entries(wanted.maps).map(([map, { elements }]) => {
    let count = Object.keys(elements).length;
    for (const part of own) for (const _ in part.elements[map]) count += 1;
    return [map, count] as const;
  });
  const differences = [
    ...countsThatDiffer('chain', 'rules', new Map(chains), state.chains),
    ...countsThatDiffer('map', 'elements', new Map([...maps, [NOTHING, 0]]), state.maps),
  ];
  return differences.length > 0 ? `${name}: ${differences.join(', ')}` : undefined;
}

function countsThatDiffer(
  kind: string,
  parts: string,
  wanted: ReadonlyMap<string, number>,
  present: ReadonlyMap<string, number>,
): string[] {
  return [...new Set([...wanted.keys(), ...present.keys()])].flatMap((name) => {
    const [should, is] = [wanted.get(name), present.get(name)];
    if (should === is) return [];
    if (is === undefined) return [`${kind} ${name} is missing`];
    if (should === undefined) return [`${kind} ${name} is unexpected`];
    return [`${kind} ${name} has ${is} ${parts} instead of ${should}`];
  });
}

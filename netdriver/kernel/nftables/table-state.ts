import { NOTHING, type Ruleset } from './ruleset.ts';

/** What the kernel has of an nftables table: enough to tell whether it is as it was written. */
export interface TableState {
  /** By name, with the number of rules. */
  readonly chains: ReadonlyMap<string, number>;
  /** Maps and sets by name, with the number of elements. */
  readonly maps: ReadonlyMap<string, number>;
  /** Differs after any change of the contents, also one that changes no number. */
  readonly digest: string;
}

/** What the table lacks or has too much of, in words; undefined when nothing. */
export function driftOf(wanted: Ruleset, state: TableState | undefined): string | undefined {
  const name = `table ${wanted.family} ${wanted.table}`;
  if (!state) return `${name} is missing`;
  const chains = Object.entries(wanted.chains).map(
    ([chain, { rules }]) => [chain, rules.length] as const,
  );
  const maps = Object.entries(wanted.maps).map(
    ([map, { elements }]) => [map, Object.keys(elements).length] as const,
  );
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

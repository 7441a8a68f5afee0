import { joined, type RuleText, rule, word, words } from './rule-text.ts';

/**
 * An nftables table as a value: the desired state, or the state last written. It renders as the whole table
 * or as a diff, each one atomic transaction. Rendering throws a KernelError with EINVAL for an unsafe name or
 * element.
 */
export interface Ruleset {
  readonly family: 'ip' | 'ip6' | 'inet' | 'bridge' | 'netdev';
  readonly table: string;
  readonly maps: Readonly<Record<string, NftMap>>;
  readonly chains: Readonly<Record<string, NftChain>>;
}

/** A set when the elements' values are empty. */
export interface NftMap {
  /** `ipv4_addr`, or `ipv4_addr : verdict` for a map. */
  readonly type: RuleText;
  readonly elements: Readonly<Record<string, RuleText>>;
}

export interface NftChain {
  /** `type nat hook prerouting priority dstnat; policy accept;` absent for chains jumped to. */
  readonly hook?: RuleText;
  readonly rules: readonly RuleText[];
}

/**
 * A piece of a large table that is compared and written by itself. No two parts have the same chain or element,
 * and a part refers only to its own chains and to those of the ruleset.
 */
export interface RulesetPart {
  readonly family: Ruleset['family'];
  /** By the name of one of the ruleset's maps. */
  readonly elements: Readonly<Record<string, NftMap['elements']>>;
  readonly chains?: Ruleset['chains'];
}

/**
 * Renders one transaction from the `old` tables to `next`; '' if nothing differs. Tables absent from `next`
 * are kept. `parts` has the results of `renderParts` for each of `next`.
 */
export function renderChanges(
  old: readonly Ruleset[],
  next: readonly Ruleset[],
  init: { fresh?: boolean; parts?: ReadonlyMap<Ruleset, readonly RuleText[]> } = {},
): RuleText {
  const changes = next.map((ruleset) => {
    const present = changedInPlace(old, ruleset);
    const parts = init.parts?.get(ruleset)?.filter(Boolean) ?? [];
    if (!present) {
      const fresh = init.fresh === true && old.length === 0;
      return { ruleset, lines: [...tableLines(ruleset, { fresh }), ...parts] };
    }
    const lines = [...changeLines(present, ruleset), ...parts];
    return { ruleset, lines: lines.length === 0 ? [] : [...declarations(ruleset), ...lines] };
  });
  const last = changes.findLast(({ lines }) => lines.length > 0);
  // nft reads only the table of the final `list`, so the script must introduce the others.
  const lines = changes.flatMap((change) =>
    change === last || change.lines.length === 0
      ? change.lines
      : [rule`add table ${nameOf(change.ruleset)}`, ...change.lines],
  );
  return last ? toScript(last.ruleset, lines) : rule``;
}

/** The table of `old` that `next` changes; undefined if `next` is written whole. */
export function changedInPlace(old: readonly Ruleset[], next: Ruleset): Ruleset | undefined {
  return old.find((other) => nameOf(other) === nameOf(next) && !hasOtherTypes(other, next));
}

/** The commands that replace some parts of a table by others. Parts of other families are ignored. */
export function renderParts(
  ruleset: Ruleset,
  old: readonly RulesetPart[],
  next: readonly RulesetPart[],
): RuleText {
  return joined(changeLines(merged(ruleset, old), merged(ruleset, next)), '\n');
}

/** A table with the maps of `ruleset`, and only the contents of `parts`. */
function merged(ruleset: Ruleset, parts: readonly RulesetPart[]): Ruleset {
  const own = parts.filter(({ family }) => family === ruleset.family);
  const maps = Object.entries(ruleset.maps).map(([name, { type }]) => [
    name,
    { type, elements: Object.assign({}, ...own.map(({ elements }) => elements[name])) },
  ]);
  const chains = Object.assign({}, ...own.map((part) => part.chains));
  return { ...ruleset, maps: Object.fromEntries(maps), chains };
}

/**
 * Replaces any table of this name. A `fresh` namespace has none, and skipping the deletion is ten times
 * faster: deletions wait for an RCU grace period.
 */
function tableLines(ruleset: Ruleset, init: { fresh?: boolean }): RuleText[] {
  const lines = [
    ...(init.fresh ? [] : removeLines(ruleset)),
    rule`add table ${nameOf(ruleset)}`,
    ...declarations(ruleset),
  ];
  for (const [name, chain] of Object.entries(ruleset.chains)) {
    lines.push(addChain(ruleset, name, chain));
  }
  // Elements may refer to chains, and rules to maps, so both come last.
  for (const [name, map] of Object.entries(ruleset.maps)) {
    lines.push(...elementLines(ruleset, 'add', name, Object.entries(map.elements)));
  }
  for (const [name, chain] of Object.entries(ruleset.chains)) {
    lines.push(...ruleLines(ruleset, name, chain));
  }
  return lines;
}

/** Empty if the rulesets are equal. */
function changeLines(old: Ruleset, next: Ruleset): RuleText[] {
  const lines: RuleText[] = [];
  for (const [name, chain] of Object.entries(next.chains)) {
    if (!(name in old.chains)) lines.push(addChain(next, name, chain));
    else if (!isPrefix(old.chains[name], chain)) {
      lines.push(rule`flush chain ${nameOf(next)} ${word(name)}`);
    }
  }
  for (const [name, map] of Object.entries(old.maps)) {
    const wanted = next.maps[name]?.elements ?? {};
    const outdated = Object.entries(map.elements).filter(([key, value]) => wanted[key] !== value);
    lines.push(...elementLines(next, 'delete', name, outdated));
  }
  for (const [name, map] of Object.entries(next.maps)) {
    const present = old.maps[name]?.elements ?? {};
    const missing = Object.entries(map.elements).filter(([key, value]) => present[key] !== value);
    lines.push(...elementLines(next, 'add', name, missing));
  }
  for (const [name, chain] of Object.entries(next.chains)) {
    const present = old.chains[name];
    const kept = present && isPrefix(present, chain) ? present.rules.length : 0;
    lines.push(...ruleLines(next, name, { rules: chain.rules.slice(kept) }));
  }
  for (const name of Object.keys(old.chains)) {
    if (name in next.chains) continue;
    const chain = rule`chain ${nameOf(next)} ${word(name)}`;
    lines.push(rule`flush ${chain}`, rule`delete ${chain}`);
  }
  return lines;
}

/** Hooks and map types cannot be changed in place. Each planner always uses the same maps. */
function hasOtherTypes(old: Ruleset, next: Ruleset): boolean {
  const names = new Set([...Object.keys(old.maps), ...Object.keys(next.maps)]);
  const retyped = [...names].some((name) => old.maps[name]?.type !== next.maps[name]?.type);
  const rehooked = Object.entries(next.chains).some(
    ([name, chain]) => old.chains[name] !== undefined && old.chains[name]?.hook !== chain.hook,
  );
  return retyped || rehooked;
}

/** Such a chain needs no flush, which would reset its counters and wait for an RCU grace period. */
function isPrefix(old: NftChain | undefined, next: NftChain): boolean {
  return (old?.rules ?? []).every((text, index) => text === next.rules[index]);
}

/** Adds the table first, so that the deletion succeeds if it does not exist. */
function removeLines(ruleset: Ruleset): RuleText[] {
  return [rule`add table ${nameOf(ruleset)}`, rule`delete table ${nameOf(ruleset)}`];
}

function addMap(ruleset: Ruleset, name: string, map: NftMap): RuleText {
  const kind = map.type.includes(' : ') ? rule`map` : rule`set`;
  return rule`add ${kind} ${nameOf(ruleset)} ${word(name)} { type ${map.type}; }`;
}

function addChain(ruleset: Ruleset, name: string, chain: NftChain): RuleText {
  const hook = chain.hook ? rule` { ${chain.hook} }` : rule``;
  return rule`add chain ${nameOf(ruleset)} ${word(name)}${hook}`;
}

function elementLines(
  ruleset: Ruleset,
  verb: 'add' | 'delete',
  map: string,
  elements: [string, RuleText][],
): RuleText[] {
  if (elements.length === 0) return [];
  const list = elements.map(([key, value]) =>
    value ? rule`${words(key)} : ${value}` : words(key),
  );
  return [rule`${word(verb)} element ${nameOf(ruleset)} ${word(map)} { ${joined(list, ', ')} }`];
}

function ruleLines(ruleset: Ruleset, name: string, chain: NftChain): RuleText[] {
  const where = rule`${nameOf(ruleset)} ${word(name)}`;
  return chain.rules.map((text) => rule`add rule ${where} ${text}`);
}

export function nameOf(ruleset: Ruleset): RuleText {
  return rule`${word(ruleset.family)} ${word(ruleset.table)}`;
}

/** An empty set, listed by the last command of each script; see `toScript`. */
export const NOTHING = rule`nothing`;

/**
 * nft first reads the sets of all tables, and some versions crash on sets written by newer ones. If the last
 * command lists one set, nft reads only that set (seen with 1.0.6 and 1.1.3). The script must then declare
 * every other set that it uses, even existing ones.
 */
function toScript(ruleset: Ruleset, lines: readonly RuleText[]): RuleText {
  return rule`${joined([...lines, rule`list set ${nameOf(ruleset)} ${NOTHING}`], '\n')}\n`;
}

function declarations(ruleset: Ruleset): RuleText[] {
  return [
    rule`add set ${nameOf(ruleset)} ${NOTHING} { type ifname; }`,
    ...Object.entries(ruleset.maps).map(([name, map]) => addMap(ruleset, name, map)),
  ];
}

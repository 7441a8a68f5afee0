import { joined, type RuleText, rule, word, words } from './rule-text.ts';

/**
 * An nftables table as a value: what a planner wants, and what was last written. The text for nft
 * is either the whole table or the difference of two values; both are one atomic transaction.
 * Rendering throws a KernelError with EINVAL for a name or an element that says more than one thing.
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
 * What leads from the `old` tables to the `next` in one transaction; '' when nothing does. Those that
 * are not in `next` stay.
 */
export function renderChanges(
  old: readonly Ruleset[],
  next: readonly Ruleset[],
  init: { fresh?: boolean } = {},
): RuleText {
  const changes = next.map((ruleset) => {
    const present = old.find((other) => nameOf(other) === nameOf(ruleset));
    const lines = present ? changeLines(present, ruleset) : tableLines(ruleset, init);
    return { ruleset, lines };
  });
  const last = changes.findLast(({ lines }) => lines.length > 0);
  const lines = changes.flatMap((change) => change.lines);
  return last ? toScript(last.ruleset, lines) : rule``;
}

/**
 * Replaces whatever stands there under this name. In a `fresh` namespace nothing does, and leaving
 * the removal out makes the transaction ten times faster: removals wait for an RCU period.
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
  // Elements may point to chains and rules to maps, so both come last.
  for (const [name, map] of Object.entries(ruleset.maps)) {
    lines.push(...elementLines(ruleset, 'add', name, Object.entries(map.elements)));
  }
  for (const [name, chain] of Object.entries(ruleset.chains)) {
    lines.push(...ruleLines(ruleset, name, chain));
  }
  return lines;
}

/** None when they are equal. */
function changeLines(old: Ruleset, next: Ruleset): RuleText[] {
  if (hasOtherTypes(old, next)) return tableLines(next, {});
  const lines: RuleText[] = [];
  for (const [name, chain] of Object.entries(next.chains)) {
    if (!(name in old.chains)) lines.push(addChain(next, name, chain));
    else if (!sameRules(old.chains[name], chain)) {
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
    if (!sameRules(old.chains[name], chain)) lines.push(...ruleLines(next, name, chain));
  }
  for (const name of Object.keys(old.chains)) {
    if (name in next.chains) continue;
    const chain = rule`chain ${nameOf(next)} ${word(name)}`;
    lines.push(rule`flush ${chain}`, rule`delete ${chain}`);
  }
  return lines.length === 0 ? [] : [...declarations(next), ...lines];
}

/** A hook or a type cannot be changed in place; and every planner has always the same maps. */
function hasOtherTypes(old: Ruleset, next: Ruleset): boolean {
  const names = new Set([...Object.keys(old.maps), ...Object.keys(next.maps)]);
  const retyped = [...names].some((name) => old.maps[name]?.type !== next.maps[name]?.type);
  const rehooked = Object.entries(next.chains).some(
    ([name, chain]) => old.chains[name] !== undefined && old.chains[name]?.hook !== chain.hook,
  );
  return retyped || rehooked;
}

function sameRules(old: NftChain | undefined, next: NftChain): boolean {
  return (old?.rules ?? []).join('\n') === next.rules.join('\n');
}

/** Removing what may not be there: create it first. */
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

/** Reading this set is all that the last command does. */
export const NOTHING = rule`nothing`;

/**
 * Before nft does anything, it reads the sets of all tables, and versions of it crash on what newer
 * ones wrote. When the last command lists one set, nft reads that one alone (seen with 1.0.6 and
 * 1.1.3). Other sets that the script uses must then be declared in it, whether they are there or not.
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

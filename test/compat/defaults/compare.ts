/** Something that a container may or may not do, or how much of it. */
export interface Fact {
  readonly topic: string;
  readonly item: string;
  /** What it may; or a number, of which more is more freedom. */
  readonly freedom: readonly string[] | number;
}

export interface Row {
  readonly topic: string;
  readonly item: string;
  readonly ours: string;
  readonly theirs: string;
  readonly verdict: 'same' | 'stronger' | 'weaker';
}

/** What holds of an item that only the other side names: of paths, that nothing protects them. */
const UNNAMED: Readonly<Record<string, readonly string[]>> = {
  'paths of the kernel': ['read', 'write'],
};

/**
 * One row for each item of either side. Ours is weaker as soon as it may one thing more, however much
 * it may not.
 */
export function compare(ours: readonly Fact[], theirs: readonly Fact[]): Row[] {
  const keyOf = ({ topic, item }: Fact) => JSON.stringify([topic, item]);
  const [left, right] = [ours, theirs].map(
    (facts) => new Map(facts.map((one) => [keyOf(one), one])),
  );
  return [...new Set([...ours, ...theirs].map(keyOf))].map((key) => {
    const [topic, item] = JSON.parse(key) as [string, string];
    const unnamed = UNNAMED[topic] ?? [];
    const [a, b] = [left, right].map((facts) => facts?.get(key)?.freedom ?? unnamed);
    return { topic, item, ours: shown(a), theirs: shown(b), verdict: verdict(a, b) };
  });
}

type Freedom = Fact['freedom'];

function verdict(ours: Freedom = [], theirs: Freedom = []): Row['verdict'] {
  if (typeof ours === 'number' || typeof theirs === 'number') {
    const [a, b] = [amount(ours), amount(theirs)];
    if (a === b) return 'same';
    return a > b ? 'weaker' : 'stronger';
  }
  if (ours.some((one) => !theirs.includes(one))) return 'weaker';
  return theirs.some((one) => !ours.includes(one)) ? 'stronger' : 'same';
}

/** A side that does not name an item has none of it. */
const amount = (freedom: Freedom): number => (typeof freedom === 'number' ? freedom : 0);

function shown(freedom: Freedom = []): string {
  if (typeof freedom === 'number') return `${freedom}`;
  const text = freedom.join(', ') || 'nothing';
  return freedom.length > 6 ? `${freedom.slice(0, 6).join(', ')}, … (${freedom.length})` : text;
}

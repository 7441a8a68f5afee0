import type { Steps } from '../../../common/async/time-slices.ts';

const FIELDS = ['conn_cnt', 'conn_cur', 'gpc0', 'gpc1', 'gpt0'] as const;
const PATTERNS = FIELDS.map((name) => [name, new RegExp(` ${name}=(-?\\d+)`)] as const);

export type Entry = Readonly<Record<(typeof FIELDS)[number], number>>;
export type StickTable = ReadonlyMap<string, Entry>;

const EMPTY: Entry = { conn_cnt: 0, conn_cur: 0, gpc0: 0, gpc1: 0, gpt0: 0 };
const HALF_RANGE = 2 ** 31;

/** Reads the reply to `show table`. It is empty if the worker lacks the table. */
export function* parseStickTable(reply: string): Steps<StickTable> {
  const entries = new Map<string, Entry>();
  for (const line of reply.split('\n')) {
    const key = / key=(\S+)/.exec(line)?.[1];
    if (!key) continue;
    const entry = { ...EMPTY };
    for (const [name, pattern] of PATTERNS) entry[name] = Number(pattern.exec(line)?.[1]) >>> 0;
    entries.set(key, entry);
    yield;
  }
  return entries;
}

/** Counters wrap at 32 bits, and start again when their entry expires. `conn_cur` is a gauge. */
export function increaseOf(now: Entry, before = EMPTY): Entry {
  const increase = (name: keyof Entry): number => (now[name] - before[name]) >>> 0;
  if (Math.max(increase('conn_cnt'), increase('gpc0'), increase('gpc1')) >= HALF_RANGE) return now;
  return {
    conn_cnt: increase('conn_cnt'),
    conn_cur: now.conn_cur,
    gpc0: increase('gpc0'),
    gpc1: increase('gpc1'),
    // Threads race for this sum, so it may step back.
    gpt0: Math.max(0, increase('gpt0') | 0),
  };
}

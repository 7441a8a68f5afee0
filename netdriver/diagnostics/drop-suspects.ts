import type { DropCount, Netns, TraceEvent } from '../kernel/types.ts';

/** The drop sources whose counters increased. */
export function suspects(
  netns: Netns,
  before: readonly DropCount[],
  after: readonly DropCount[],
): TraceEvent[] {
  const key = ({ by: { chain, rule } }: DropCount) => `${chain} ${rule}`;
  const counts = new Map(before.map((one) => [key(one), one.packets]));
  const nobody = { source: '', destination: '', mark: undefined, isReply: false };
  return after
    .filter((one) => one.packets > (counts.get(key(one)) ?? 0))
    .map(({ by }) => ({ netns, at: 'suspected', ...nobody, by }));
}

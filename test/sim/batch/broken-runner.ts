/** For the tests of a batch: a runner that exits on seed 2, spins on seed 12 and ignores seed 22. */
import type { Order, Outcome } from './messages.ts';

process.on('message', ({ seed }: Order) => {
  if (seed === 2) process.exit(7);
  while (seed === 12);
  if (seed === 22) return;
  const counts = { events: 0, virtualMs: 0, entries: 0, elections: 0, operations: 0, rss: 0 };
  const outcome: Outcome = { seed, hash: '', ...counts, cpuMs: 0, failure: undefined };
  process.send?.(outcome);
});
process.on('disconnect', () => process.exit());

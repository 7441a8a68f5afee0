/** A process of a batch: runs the seeds that it is sent, one after the other, until nobody sends any more. */
import { runDataModel } from '../../data-model/simulate.ts';
import { runSimulation } from '../run.ts';
import type { Order, Outcome } from './messages.ts';

process.on('message', async ({ seed, faults, trace }: Order) => {
  const before = process.cpuUsage();
  const print = trace ? console.log : undefined;
  const { failure, ...result } = await (faults === 'data'
    ? runDataModel({ seed, print })
    : runSimulation({ seed, faults, print }));
  const { user, system } = process.cpuUsage(before);
  const outcome: Outcome = {
    ...result,
    failure: failure && { message: `${failure.message}`, stack: failure.stack },
    cpuMs: (user + system) / 1_000,
    rss: process.memoryUsage.rss(),
  };
  process.send?.(outcome);
});
process.on('disconnect', () => process.exit());

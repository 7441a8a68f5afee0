/** A process of a batch: runs the seeds that it is sent, one after the other, until nobody sends any more. */
import { runDataModel } from '../data-model/simulate.ts';
import { runLoadSimulation } from '../load/simulate.ts';
import { runSimulation } from '../run.ts';
import type { Order, Outcome } from './messages.ts';

process.on('message', async (order: Order) => {
  const before = process.cpuUsage();
  const { failure, ...result } = await run(order);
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

function run({ seed, faults, trace }: Order) {
  const print = trace ? console.log : undefined;
  if (faults === 'data') return runDataModel({ seed, print });
  if (faults === 'load') return runLoadSimulation({ seed, print });
  return runSimulation({ seed, faults, print });
}

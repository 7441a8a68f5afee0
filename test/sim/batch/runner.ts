/** A process of a batch: runs the seeds that it is sent, one after the other, until nobody sends any more. */
import type { Order, Outcome } from './messages.ts';
import { runOrder } from './run-order.ts';

process.on('message', async (order: Order) => {
  const before = process.cpuUsage();
  const { failure, ...result } = await runOrder(order);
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

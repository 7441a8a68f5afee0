import { existsSync } from 'node:fs';
import { type Clock, sleep } from '../../../common/async/clock.ts';
import { kill, processesWith } from '../system/processes.ts';

const POLL_MS = 50;
const CLEAN_UP_MS = 10_000;

/**
 * Ends the shim of a task that containerd does not know, and lets containerd clean up after it. It is left of a
 * start during which the daemon died. containerd gives it five seconds, and then removes whatever has its
 * name by then: that would be the next start.
 */
export async function endAbandonedShim(
  clock: Clock,
  { id, bundle }: { readonly id: string; readonly bundle: string },
): Promise<void> {
  if (!existsSync(bundle)) return;
  const shims = await processesWith(['-id', id]);
  if (shims.length === 0) return;
  for (const pid of shims) kill(pid);
  const deadline = clock.monotonic() + CLEAN_UP_MS;
  // To clean up, containerd runs the shim's program once more.
  const isBusy = async () => existsSync(bundle) || (await processesWith(['-id', id])).length > 0;
  do await sleep(clock, POLL_MS);
  while ((await isBusy()) && clock.monotonic() < deadline);
}

import type { Diagnosis } from '../../../common/api/health/findings.ts';
import { sleep } from '../../../common/async/clock.ts';
import type { Pacing } from '../../../common/async/time-slices.ts';
import { Trigger } from '../../../common/async/trigger.ts';
import { diagnose, type ManagerApi, type ReadTx } from '../../../manager/index.ts';

/** Slow starts and a lost quorum come without a commit. */
export const RECHECK_MS = 5_000;
const PAUSE_MIN_MS = 500;
/** A pass visits every service. Pausing this many times its duration bounds its share of the CPU. */
const PAUSE_FACTOR = 20;

/** Publishes the swarm's diagnosis at once, and whenever it changes. */
export async function watchFindings(
  { manager, clock, yieldTurn }: Pacing & { readonly manager: ManagerApi },
  publish: (diagnosis: Diagnosis) => void,
  signal: AbortSignal,
): Promise<never> {
  const changed = new Trigger();
  const unsubscribe = manager.subscribe(() => changed.fire());
  const view = <T>(read: (tx: ReadTx) => T) => manager.readLocal(read);
  let leaderSeenAt = -Infinity;
  let last = '';
  try {
    for (;;) {
      const start = clock.monotonic();
      if (manager.leader()) leaderSeenAt = start;
      // An election is not a lost quorum.
      const raft = {
        hasLeader: start - leaderSeenAt < 2 * RECHECK_MS,
        members: manager.members(),
        storageFault: manager.storageFault,
      };
      const diagnosis = await diagnose({ clock, yieldTurn, view, raft });
      const json = JSON.stringify(diagnosis);
      if (json !== last) publish(diagnosis);
      last = json;
      const pauseMs = Math.max(PAUSE_MIN_MS, PAUSE_FACTOR * (clock.monotonic() - start));
      await sleep(clock, Math.min(pauseMs, RECHECK_MS), signal);
      const timer = clock.setTimer(RECHECK_MS - pauseMs, () => changed.fire());
      await changed.wait(signal).finally(() => timer.cancel());
    }
  } finally {
    unsubscribe();
  }
}

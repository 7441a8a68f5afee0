import type { Clock } from '../../../common/async/clock.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { kill, processesWith } from '../system/processes.ts';

/** Each run of it takes a moment, but mounts may be slow, and so may a machine. */
export const RUNC_ROUND_MS = 60_000;

/**
 * Kills the runc that keeps a shim from giving `answer`. The shim would wait for it for ever, and tell of
 * nothing else meanwhile, not even of its container's end. `root` is the folder of runc's states.
 */
export function killRuncIfHung(
  components: { readonly clock: Clock; readonly logger: Logger },
  container: { readonly id: string; readonly root: string },
  answer: Promise<unknown>,
): void {
  const { clock, logger } = components;
  const { id, root } = container;
  let isAnswered = false;
  // Only what is seen twice: after a host stood still, the first look may come at once.
  const look = async (before: readonly number[]) => {
    const pids = await processesWith(['--root', root], [id]);
    if (isAnswered) return;
    for (const pid of pids.filter((seen) => before.includes(seen))) {
      if (kill(pid)) logger.error({ id, pid }, 'runc is hung, killing it');
    }
    timer = clock.setTimer(RUNC_ROUND_MS, () => void look(pids));
  };
  let timer = clock.setTimer(RUNC_ROUND_MS, () => void look([]));
  const forget = () => {
    isAnswered = true;
    timer.cancel();
  };
  answer.then(forget, forget);
}

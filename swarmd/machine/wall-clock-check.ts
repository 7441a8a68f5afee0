import { type Clock, type Timer, untilNextTick } from '../../common/async/clock.ts';

/** Aligned with the daemon's other periodic work, to share its wake-ups. */
const PERIOD_MS = 5_000;

/** Calls `check` periodically: timers are monotonic, and miss a step of the wall clock. */
export function checkWallClock(clock: Clock, check: () => void): Timer {
  const schedule = (): Timer =>
    clock.setTimer(untilNextTick(clock, PERIOD_MS), () => {
      timer = schedule();
      check();
    });
  let timer = schedule();
  return { cancel: () => timer.cancel() };
}

import { type Pacing, TimeSlices } from '../../../common/async/time-slices.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import { parseOutcome } from '../config/index.ts';
import type { LogFile } from '../log-file.ts';
import type { ResponseWatch } from './watch.ts';

/** Passes the new lines of the access log to `watch`. Without any, it costs one `fstat`. */
export async function judgeNewLines(
  pacing: Pacing,
  log: LogFile,
  watch: ResponseWatch,
): Promise<void> {
  const now = pacing.clock.monotonic();
  const slices = new TimeSlices(pacing, 'judge the access log');
  // On a busy node a sample shows an outage, at a fraction of the CPU.
  const { max } = watch.isChecking ? ROUTE_LIMITS.judgedLogInUpdate : ROUTE_LIMITS.judgedLog;
  for await (const lines of log.takeNew(max)) {
    for (const line of lines) {
      const outcome = parseOutcome(line);
      if (outcome) watch.add(outcome, now);
    }
  }
  await slices.run(watch.evaluate(now));
}

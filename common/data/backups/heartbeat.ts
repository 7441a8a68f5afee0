import type { Clock } from '../../async/clock.ts';
import type { JobOptions, JobProgress } from './snapshot.ts';

const HEARTBEAT_MS = 5_000;

export interface Heartbeat {
  readonly onProgress: JobOptions['onProgress'];
  readonly stop: () => void;
}

/** Passes a job's progress on, and repeats it, so that a silent step does not pass for a stalled one. */
export function heartbeat(
  clock: Pick<Clock, 'setTimer'>,
  step: JobProgress['step'],
  report: JobOptions['onProgress'],
): Heartbeat {
  let last: JobProgress = { step, bytes: 0, totalBytes: 0 };
  const beat = (): void => {
    timer = clock.setTimer(HEARTBEAT_MS, beat);
    report(last);
  };
  let timer = clock.setTimer(HEARTBEAT_MS, beat);
  const onProgress = (progress: JobProgress): void => {
    last = progress;
    report(progress);
  };
  return { onProgress, stop: () => timer.cancel() };
}

import type { Steps } from '../../../../../common/async/time-slices.ts';

/** Runs sliced work to its end, and counts its steps. */
export function finish<T>(work: Steps<T>): { value: T; steps: number } {
  for (let steps = 0; ; steps++) {
    const step = work.next();
    if (step.done) return { value: step.value, steps };
  }
}

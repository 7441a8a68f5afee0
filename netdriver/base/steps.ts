import type { Steps } from '../../common/async/time-slices.ts';
import { nextTurn } from '../../common/async/yield-turn.ts';

/** Items per step: a few milliseconds of planning or rendering. */
export const CHUNK_SIZE = 100;

/** Runs one step per event loop iteration. */
export async function paced<T>(steps: Steps<T>): Promise<T> {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
    await nextTurn();
  }
}

/** Runs all steps without yielding to the event loop. */
export function unpaced<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

/** Passes one chunk of `items` per step. Later changes of `items` are not seen. */
export function* inChunks<T>(
  items: Iterable<T>,
  use: (chunk: T[]) => void,
  size = CHUNK_SIZE,
): Steps<void> {
  const all = [...items];
  for (let at = 0; at < all.length; at += size) {
    if (at > 0) yield;
    use(all.slice(at, at + size));
  }
}

/** Passes each of `items`, one chunk per step. */
export function eachOf<T>(
  items: Iterable<T>,
  use: (item: T) => void,
  size = CHUNK_SIZE,
): Steps<void> {
  const useAll = (chunk: T[]) => {
    for (const item of chunk) use(item);
  };
  return inChunks(items, useAll, size);
}

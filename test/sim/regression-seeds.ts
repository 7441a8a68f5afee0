import type { Suite } from './batch/messages.ts';

/** The seeds that have found a bug, by their `--faults`. `npm test` runs them. */
export const REGRESSION_SEEDS: Readonly<Record<Suite, readonly number[]>> = {
  drawn: [],
  all: [],
  data: [],
  load: [],
};

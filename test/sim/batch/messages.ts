import type { FaultChoice } from '../cluster/faults.ts';
import type { RunResult } from '../run.ts';

/** A choice of faults, `test/sim/data-model`, `test/sim/release-model` or `test/sim/load`. */
export type Suite = FaultChoice | 'data' | 'releases' | 'load';

/** What a process of a batch is told to do. */
export interface Order {
  readonly seed: number;
  readonly faults: Suite;
  /** Prints the trace to standard output. */
  readonly trace?: boolean;
}

/** What became of it, as it goes between processes. */
export interface Outcome extends Omit<RunResult, 'failure'> {
  readonly failure: Pick<Error, 'message' | 'stack'> | undefined;
  readonly cpuMs: number;
  /** Of the process that ran it, bytes. */
  readonly rss: number;
}

// The one sequence that replaces a volume. See docs/internals/data-operations.md.

import type { ReadTx } from '../../store/types.ts';
import type { Copy } from '../holds/holds.ts';
import type { WaitComponents } from '../holds/waits.ts';
import {
  JOB_TIMEOUT_MS,
  waitForJobs,
  waitUntilReported,
  waitUntilStopped,
} from '../holds/waits.ts';

export type Step = 'check' | 'stage' | 'stop' | 'install';

/**
 * Where an operation's data comes from, for one attempt. Every method can be repeated, and advances
 * `step` durably before the next one changes anything.
 */
export interface Source {
  /** Undefined once the operation has ended. It stays or goes back while the operation has to wait. */
  readonly step: Step | undefined;
  /** Refuses what cannot succeed, before data is copied or a writer is stopped. */
  check(): Promise<void>;
  /** Brings the data beside its destination, while the writers run. */
  stage(): Promise<void>;
  /** Repeats the checks, and takes the holds that stop the writers. */
  hold(): Promise<void>;
  /** The copies whose writers must stop. */
  stoppedCopies(tx: ReadTx): readonly Copy[];
  /** The last work before the destination changes. */
  seal(): Promise<void>;
  install(): Promise<void>;
  /** Whether the nodes' reports show the install. */
  isInstalled(tx: ReadTx): boolean;
  /** Makes the installed copies the slots' data, and releases the holds. */
  commit(): Promise<void>;
  /** Ends the operation, or leaves it to be retried. */
  fail(error: unknown): Promise<void>;
}

/** Takes an operation from its step as far as it can go. Rejects only if `source.fail` does. */
export async function runOperation(
  components: WaitComponents,
  source: Source,
  signal: AbortSignal,
): Promise<void> {
  const isAt = (step: Step): boolean => source.step === step;
  const copies = () => components.store.view((tx) => source.stoppedCopies(tx));
  try {
    if (isAt('check')) await source.check();
    if (isAt('stage')) {
      await waitForJobs(components, copies(), { ms: JOB_TIMEOUT_MS.unstaged, signal });
      await source.stage();
      await waitForJobs(components, copies(), { ms: JOB_TIMEOUT_MS.staged, signal });
      await source.hold();
    }
    if (isAt('stop')) {
      await waitUntilStopped(components, copies(), signal);
      await source.seal();
    }
    if (!isAt('install')) return;
    await source.install();
    await waitUntilReported(components, (tx) => source.isInstalled(tx), signal);
    await source.commit();
  } catch (error) {
    await source.fail(error);
  }
}

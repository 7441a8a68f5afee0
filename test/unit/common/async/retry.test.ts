import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type RetryPolicy, retry } from '../../../../common/async/retry.ts';
import { settle, VirtualClock } from '../../../support/virtual-clock.ts';

/** Policies for an operation that succeeds at its fourth attempt; its outcome and attempt times. */
const CASES: readonly [string, Partial<RetryPolicy>, string, number[]][] = [
  ['repeats until success', {}, 'done', [0, 10, 20, 30]],
  ['computes each delay', { delayMs: (attempt) => attempt * 10 }, 'done', [0, 10, 30, 60]],
  ['limits attempts', { attempts: 2 }, 'failure 2', [0, 10]],
  ['limits time', { timeoutMs: 15 }, 'failure 3', [0, 10, 20]],
  ['stops at a final error', { isRetryable: () => false }, 'failure 1', [0]],
  ['stops when aborted', { signal: AbortSignal.abort(new Error('stopped')) }, 'stopped', [0]],
];

describe('retry', () => {
  for (const [name, policy, ...expected] of CASES) {
    it(name, async () => {
      const clock = new VirtualClock();
      const start = clock.monotonic();
      const times: number[] = [];
      const outcome = retry(clock, { delayMs: 10, ...policy }, async () => {
        if (times.push(clock.monotonic() - start) < 4) throw new Error(`failure ${times.length}`);
        return 'done';
      }).catch((error: Error) => error.message);
      await settle();
      await clock.advance(100);
      assert.deepEqual([await outcome, times], expected);
    });
  }
});

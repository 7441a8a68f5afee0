import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type BackoffPolicy, backoffMs } from '../../../../common/async/backoff.ts';

describe('backoffMs', () => {
  const policy: BackoffPolicy = { initialMs: 100, maxMs: 500 };

  it('doubles up to the cap, after any number of failures', () => {
    const delays = [0, 1, 2, 3, 4, 5_000].map((failures) => backoffMs(policy, failures));
    assert.deepEqual(delays, [100, 100, 200, 400, 500, 500]);
  });

  it('applies jitter after the cap', () => {
    const jittered: BackoffPolicy = { ...policy, jitter: [0.5, 1.5] };
    const delays = [0, 0.75].map((draw) => backoffMs(jittered, 9, { float: () => draw }));
    assert.deepEqual(delays, [250, 625]);
  });
});

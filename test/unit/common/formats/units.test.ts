import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  binarySize,
  humanDuration,
  humanSize,
  spacedBinarySize,
} from '../../../../common/formats/units.ts';

test('durations are worded as Docker words them', () => {
  const cases: readonly [seconds: number, text: string][] = [
    [0.4, 'Less than a second'],
    [1, '1 second'],
    [59, '59 seconds'],
    [60, 'About a minute'],
    [46 * 60, '46 minutes'],
    [3_599, '59 minutes'],
    [3_600, 'About an hour'],
    [47 * 3_600, '47 hours'],
    [47.5 * 3_600, '2 days'],
    [3 * 86_400, '3 days'],
    [14 * 86_400, '2 weeks'],
    [20 * 86_400, '2 weeks'],
    [90 * 86_400, '3 months'],
    [800 * 86_400, '2 years'],
  ];
  for (const [seconds, text] of cases) assert.equal(humanDuration(seconds * 1_000), text);
});

test('sizes are scaled and rounded', () => {
  const sizes = [0, 999, 2_043_904, 1.5e9].map((bytes) => humanSize(bytes));
  assert.deepEqual(sizes, ['0B', '999B', '2.04MB', '1.5GB']);
  assert.equal(humanSize(2_043_904, 4), '2.044MB');
  assert.equal(binarySize(8_192_000_000), '7.629GiB');
  assert.equal(spacedBinarySize(8_192_000_000), '7.63 GiB');
});

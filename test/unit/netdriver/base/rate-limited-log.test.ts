import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Logger } from '../../../../common/log/logger.ts';
import { RateLimitedLog } from '../../../../netdriver/base/rate-limited-log.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

test('the log names a sender once a minute, and how much it left out', () => {
  const clock = new VirtualClock();
  const lines: unknown[] = [];
  const logger = { warn: (details: unknown) => lines.push(details) } as unknown as Logger;
  const complaints = new RateLimitedLog({ clock, logger }, 'nodeId');
  for (let i = 0; i < 1_000; i++) complaints.add('n1', 'x'.repeat(10_000));
  complaints.add('n2', 'y');
  clock.pass(60_000);
  complaints.add('n1', 'z');
  assert.deepEqual(lines, [
    { nodeId: 'n1', reason: 'x'.repeat(200), unmentioned: 0 },
    { nodeId: 'n2', reason: 'y', unmentioned: 0 },
    { nodeId: 'n1', reason: 'z', unmentioned: 999 },
  ]);
});

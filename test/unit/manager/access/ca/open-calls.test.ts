import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpenCalls } from '../../../../../manager/access/ca/guard/open-calls.ts';

const call = (nodeId: string) => ({ nodeId, objection: () => undefined, end: () => undefined });

test('a node has a thousand calls under way at most, and others theirs', () => {
  const calls = new OpenCalls();
  const ends = Array.from({ length: 1_000 }, () => calls.add(call('a')));
  assert.throws(() => calls.add(call('a')), { code: 'SWM_UNAVAILABLE' });
  calls.add(call('b'));
  ends[0]!();
  ends[0]!();
  calls.add(call('a'));
  assert.throws(() => calls.add(call('a')), { code: 'SWM_UNAVAILABLE' });
  for (let i = 0; i < 2_000; i++) calls.add(call(''));
});

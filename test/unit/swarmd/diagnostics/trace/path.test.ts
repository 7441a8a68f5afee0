import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gapIn, pathBetween } from '../../../../../swarmd/diagnostics/trace/path.ts';
import { A, B, seen } from './builders.ts';

test('underlay packets are recognised when sent from another address of the host', () => {
  const wire = { source: '192.0.2.101', destination: '192.0.2.2' };
  const path = pathBetween({ nodeId: A, netns: 'one' }, { nodeId: B, netns: 'other' }, { wire });
  const here = path.slice(
    0,
    path.findIndex(({ nodeId }) => nodeId === B),
  );
  const events = here.map((point) => ({
    ...seen(A, point.netns, point.at, 1),
    ...(point.wire ? { ...wire, source: '192.0.2.1', mark: undefined } : {}),
  }));
  const { last, next } = gapIn(path, events, 1) ?? {};
  assert.deepEqual([last?.nodeId, next?.nodeId, next?.wire], [A, B, wire]);
});

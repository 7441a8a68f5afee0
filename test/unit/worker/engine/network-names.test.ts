import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findNetwork } from '../../../../worker/engine/record/network-plan.ts';
import { localNetwork } from './fake-netdriver.ts';

test('a short name is left to the swarm, though the id of a network here begins with it', () => {
  const local = [localNetwork('bridge', 'db17'.padEnd(64, '0')), localNetwork('a', 'e'.repeat(64))];
  assert.deepEqual(
    ['db', 'db17', 'a', 'bridge'].map((wanted) => findNetwork(local, wanted)?.name),
    [undefined, 'bridge', 'a', 'bridge'],
  );
});

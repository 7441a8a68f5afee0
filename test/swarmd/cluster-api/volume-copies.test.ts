import assert from 'node:assert/strict';
import { test } from 'node:test';
import { claimVolume } from '../../../manager/store/claims.ts';
import { Node } from '../../../proto/gen/swarm/objects.ts';
import { volumeCopies } from '../../../swarmd/cluster-api/merge/volumes.ts';
import { localStore } from '../../support/local-store.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

test('each copy is judged by the claims and by what its node lists', async () => {
  const { store } = localStore(new VirtualClock());
  await store.update((tx) => {
    for (const id of ['a', 'b', 'c', 'silent']) tx.create('node', Node.fromPartial({ id }));
    const claim = (nodeId: string, volume: string) =>
      claimVolume(tx, { nodeId, volume }, [{ service: 'db', slot: 1 }]);
    claim('a', 'data');
    claim('b', 'data');
    claim('a', 'vanished');
    claim('silent', 'far');
    claim('gone', 'lost');
  });
  const listed = new Map([
    ['a', [{ Name: 'data' }, { Name: 'scratch' }]],
    ['b', [{ Name: 'data' }]],
    ['c', [{ Name: 'data' }]],
  ]);
  const rows = store
    .view((tx) => volumeCopies(tx, listed))
    .map(({ Node, Name, State, Current }) => `${Node.ID}/${Name} ${State} ${Current?.Node ?? '-'}`);
  assert.deepEqual(rows.sort(), [
    'a/data stale b',
    'a/scratch unclaimed -',
    'a/vanished missing -',
    'b/data owned -',
    'c/data stale b',
    'gone/lost node removed -',
    'silent/far unreachable -',
  ]);
});

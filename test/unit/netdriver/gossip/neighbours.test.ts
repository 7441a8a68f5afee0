import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NEIGHBOURS } from '../../../../netdriver/gossip/constants.ts';
import { neighboursOf, rankPeers } from '../../../../netdriver/gossip/neighbours.ts';

const NODES = Array.from({ length: 200 }, (_, i) => `node-${i}`);

function neighbours(selfId: string, nodes = NODES, down: readonly string[] = []): string[] {
  const others = nodes.filter((id) => id !== selfId);
  const facts = { networks: [], networksOf: () => [], isAlive: (id: string) => !down.includes(id) };
  return [...neighboursOf(rankPeers(selfId, others), facts)];
}

test('the neighbours connect all nodes', () => {
  const reached = new Set(NODES.slice(0, 1));
  for (const nodeId of reached) for (const other of neighbours(nodeId)) reached.add(other);
  assert.equal(reached.size, NODES.length);
});

test('a join changes the neighbours of few nodes', () => {
  const joined = [...NODES, 'new'];
  const changed = NODES.filter((id) => neighbours(id).join() !== neighbours(id, joined).join());
  assert.ok(changed.length > 0 && changed.length <= 2 * NEIGHBOURS, `${changed.length} nodes`);
});

test('neighbours that are down stay, and get substitutes', () => {
  const first = neighbours('self');
  const alive = NODES.filter((id) => !first.includes(id)).slice(0, 3);
  const down = NODES.filter((id) => !alive.includes(id));
  assert.deepEqual(neighbours('self', NODES, down).sort(), [...first, ...alive].sort());
});

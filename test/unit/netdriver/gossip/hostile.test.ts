import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from '../../../support/fast-check.ts';
import { type HostileMessage, HostileNode, hostileMessages } from './hostile-node.ts';
import { SimCluster } from './sim-cluster.ts';

/** How many messages the hostile node sends, for example GOSSIP_MESSAGES=100000. */
const MESSAGES = Number(process.env['GOSSIP_MESSAGES'] ?? 10_000);
const PER_CLUSTER = 2_000;
const PER_TICK = 20;
const NET = 'net1';
const HONEST = ['n0', 'n1', 'n2', 'n3'];

test('a hostile member changes nothing that is not its own, and stops nobody', async () => {
  const message = hostileMessages({
    nodes: HONEST,
    networks: [NET],
    keys: HONEST.map((nodeId) => `${nodeId}/1`),
    now: new SimCluster(0).clock.now(),
  });
  const list = { minLength: PER_CLUSTER, maxLength: PER_CLUSTER };
  await fc.assert(
    fc.asyncProperty(fc.nat(), fc.array(message, list), fc.array(message), beHostile),
    {
      includeErrorInReport: true,
      seed: 8,
      numRuns: Math.ceil(MESSAGES / PER_CLUSTER),
      endOnFailure: true,
    },
  );
});

async function beHostile(
  seed: number,
  messages: readonly HostileMessage[],
  answers: readonly HostileMessage[],
): Promise<void> {
  const cluster = await SimCluster.start(seed, HONEST.length, ['evil']);
  const evil = await HostileNode.start(cluster, [NET]);
  evil.answers = answers;
  const truth = new Map<string, string>();
  const put = (nodeId: string, key: string, value: string) => {
    truth.set(`${key}@${nodeId}`, `${key}=${value}@${nodeId}`);
    cluster.node(nodeId).put(NET, 'endpoints', key, Buffer.from(value));
  };
  const wrong: string[] = [];
  for (const nodeId of HONEST) {
    const gossip = cluster.node(nodeId);
    gossip.onMembers((id, alive) => {
      if (id !== 'evil') wrong.push(`${nodeId} believes ${id} to be ${alive ? 'alive' : 'dead'}`);
    });
    gossip.subscribe((networkId, changes) => {
      for (const { key, owner, value } of changes) {
        const written = value && `${key}=${Buffer.from(value)}@${owner}`;
        if (owner !== 'evil' && written !== truth.get(`${key}@${owner}`)) {
          wrong.push(`${nodeId} sees ${written} on ${networkId}`);
        }
      }
    });
    gossip.joinNetwork(NET);
    put(nodeId, `${nodeId}/1`, 'a');
  }
  await cluster.clock.advance(2_000);
  for (const [i, message] of messages.entries()) {
    evil.send(message);
    if (i % PER_TICK === 0) await cluster.clock.advance(100);
    if (i % 200 === 0) put('n1', 'n1/1', `${i}`);
  }
  put('n2', 'n2/2', 'new');
  truth.delete('n3/1@n3');
  cluster.node('n3').remove(NET, 'endpoints', 'n3/1');
  await cluster.clock.advance(20_000);
  assert.deepEqual(wrong, []);
  for (const nodeId of HONEST) {
    const rows = cluster.view(nodeId, NET).filter((row) => !row.endsWith('@evil'));
    assert.deepEqual(rows, [...truth.values()].sort(), nodeId);
    const dead = cluster
      .node(nodeId)
      .members()
      .filter((member) => !member.alive);
    assert.ok(dead.every((member) => member.nodeId === 'evil'));
  }
  await cluster.stop();
}

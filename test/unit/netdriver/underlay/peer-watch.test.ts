import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { silentLogger } from '../../../../common/log/logger.ts';
import { PeerWatch } from '../../../../netdriver/underlay/peer-watch.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

async function watching(t: TestContext, peers: string[], blocked: string[]) {
  const clock = new VirtualClock();
  const probed: string[] = [];
  const watch = new PeerWatch({
    clock,
    random: seededRandom(1),
    logger: silentLogger,
    peers: () => peers,
    probe: async (id) => probed.push(id) > 0 && !blocked.includes(id),
  });
  await watch.start();
  t.after(() => watch.stop());
  return { clock, watch, probed };
}

test('a peer is unreachable after three failures, until it answers or dies', async (t) => {
  const [peers, blocked] = [
    ['a', 'b', 'c'],
    ['b', 'c'],
  ];
  const { clock, watch } = await watching(t, peers, blocked);
  await clock.advance(5_000);
  assert.deepEqual(watch.unreachable(), []);
  await clock.advance(4_000);
  assert.deepEqual(watch.unreachable(), ['b', 'c']);
  blocked.shift();
  peers.pop();
  await clock.advance(4_000);
  assert.deepEqual(watch.unreachable(), []);
});

test('a blocked node among 1,000 keeps probing and reporting the same four', async (t) => {
  const peers = Array.from({ length: 1_000 }, (_, i) => `n${i}`);
  const { clock, watch, probed } = await watching(t, peers, peers);
  await clock.advance(120_000);
  assert.equal(new Set(probed).size, 4);
  assert.equal(watch.unreachable().length, 4);
});

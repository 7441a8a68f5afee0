import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { settle } from '../../../support/virtual-clock.ts';
import { FakeNode } from '../support/fake-node.ts';
import { GossipBus } from '../support/gossip-bus.ts';

const node = new FakeNode(1, new GossipBus());
after(() => node.remove());

test('what drops more while packets are watched is suspected: a full connection tracker, too', async () => {
  await node.start();
  const count = (chain: string, packets: number) => ({ by: { chain, rule: '' }, packets });
  node.kernel.drops.set('', [count('old', 7), count('conntrack (drop)', 3)]);
  const watch = node.driver.tracer.watch([''], 1_000);
  await settle();
  const now = [count('old', 7), count('conntrack (drop)', 9), count('new', 1)];
  node.kernel.drops.set('', now);
  await node.clock.advance(1_000);
  assert.deepEqual(
    (await watch).map(({ at, by }) => [at, by?.chain]),
    [
      ['suspected', 'conntrack (drop)'],
      ['suspected', 'new'],
    ],
  );
});

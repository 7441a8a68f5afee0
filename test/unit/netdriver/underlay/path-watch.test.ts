import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../../common/log/logger.ts';
import type { PathCheck } from '../../../../netdriver/base/types.ts';
import { PathWatch } from '../../../../netdriver/underlay/path-watch.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const HOUR_MS = 3_600_000;

/** One network with node `b` at 192.0.2.2. Each check gives the next of `sizes`, the last one for ever. */
function paths(...sizes: (number | undefined)[]) {
  const clock = new VirtualClock();
  const limits = new Map<string, number>();
  const peers = new Map([['b', '192.0.2.2']]);
  const network = { networkId: 'ingress', outerMtu: 1500, peers, activePeers: () => [] };
  const state = { checks: 0, losesTcp: false, limits, clock, network, sizes };
  const watch = new PathWatch({
    clock,
    random: seededRandom(1),
    logger: silentLogger,
    routes: {
      mtuTo: (address) => limits.get(address),
      set: async (address, mtu) => {
        if (mtu) limits.set(address, mtu);
        else limits.delete(address);
        return true;
      },
    },
    shared: () => [state.network],
    probe: async (_, only) =>
      new Map([...only].map((id) => [id, sizes[0] === 1450 ? 'passes' : 'silent'])),
    check: async (_, only) => {
      state.checks += 1;
      const largest = sizes.length > 1 ? sizes.shift() : sizes[0];
      const replied = largest ? { replyMs: 1, largest, losesTcp: state.losesTcp } : {};
      const ways = [...only].map(
        (nodeId): PathCheck => ({ nodeId, address: '', isAlive: true, ...replied }),
      );
      const mtu = state.network.outerMtu - 50;
      return { mtu, overhead: 50, ways };
    },
  });
  return { state, watch };
}

test('a way that takes all packets is measured once, and again half a day later', async () => {
  const { state, watch } = paths(1450);
  await watch.look();
  await watch.look();
  assert.deepEqual([state.checks, state.limits.size], [1, 0]);
  await state.clock.advance(13 * HOUR_MS);
  await watch.look();
  state.network = { ...state.network, peers: new Map([['b', '192.0.2.3']]) };
  await watch.look();
  state.network = { ...state.network, outerMtu: 9000 };
  await watch.look();
  assert.equal(state.checks, 5, 'also at another address, and for larger packets, twice');
  assert.deepEqual([...state.limits], [['192.0.2.3', 1500]]);
});

test('a limit that two measurements find is set, and lifted when it is gone', async () => {
  const { state, watch } = paths(1352, 1350, 1450);
  await watch.look();
  assert.deepEqual([...state.limits], [['192.0.2.2', 1400]]);
  await state.clock.advance(13 * HOUR_MS);
  await watch.look();
  assert.equal(state.limits.size, 0);
});

test('what a busy node answers late, or not at all, is no limit', async () => {
  const { state, watch } = paths(1352, 1400, undefined, 300, 300, 1352, 1352);
  for (let i = 0; i < 3; i += 1) await watch.look();
  assert.equal(state.limits.size, 0);
  await watch.look();
  assert.deepEqual([...state.limits], [['192.0.2.2', 1400]]);
});

test('a limit stays while nobody can tell', async () => {
  const { state, watch } = paths(1352, 1352, undefined);
  await watch.look();
  await state.clock.advance(13 * HOUR_MS);
  await watch.look();
  assert.deepEqual([...state.limits], [['192.0.2.2', 1400]]);
});

test('a card that spoils checksums is named, until it does not', async () => {
  const { state, watch } = paths(1450);
  state.losesTcp = true;
  await watch.look();
  assert.match(
    watch.warnings().join(),
    /the node at 192.0.2.2 is dropped, but pings pass: NIC offload/,
  );
  state.losesTcp = false;
  await state.clock.advance(60_000);
  await watch.look();
  assert.deepEqual(watch.warnings(), []);
});

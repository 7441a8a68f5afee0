import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { FINDING_LIMITS } from '../../../../common/limits/findings.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import type { ProbeResult } from '../../../../netdriver/base/types.ts';
import { PathWatch } from '../../../../netdriver/underlay/path-watch.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const MINUTE_MS = 60_000;

/** A running watch of `count` peers, which it has measured. The path to `n0` carries `path.mtu` bytes. */
async function watching(t: TestContext, count = 1, isInUse = true) {
  const clock = new VirtualClock();
  const peers = new Map(Array.from({ length: count }, (_, i) => [`n${i}`, `n${i}`]));
  const limits = new Map<string, number>();
  const path = { mtu: 1500, isPeerAdapting: true, hasCustomRoute: false, dropsFragments: false };
  const sent = { probes: 0, checks: 0 };
  const passes = (id: string): boolean =>
    id !== 'n0' ||
    path.mtu === 1500 ||
    ((limits.get(id) ?? 1500) <= path.mtu && path.isPeerAdapting);
  const resultOf = (id: string): ProbeResult =>
    passes(id) && !(path.dropsFragments && limits.has(id)) ? 'passes' : 'drops-large';
  const activePeers = (): Iterable<string> => (isInUse ? peers.keys() : []);
  const watch = new PathWatch({
    clock,
    random: seededRandom(1),
    logger: silentLogger,
    routes: {
      mtuTo: (address) => limits.get(address),
      async set(address, mtu) {
        if (!mtu) limits.delete(address);
        else if (!path.hasCustomRoute) limits.set(address, mtu);
        return !path.hasCustomRoute;
      },
    },
    shared: () => [{ networkId: 'app', outerMtu: 1500, peers, activePeers }],
    async probe(_, only) {
      sent.probes += only.size;
      return new Map([...only].map((id) => [id, resultOf(id)]));
    },
    async check(_, only) {
      sent.checks += 1;
      const ways = [...only].map((nodeId) => {
        const largest = (passes(nodeId) ? 1500 : path.mtu) - 50;
        return { nodeId, address: '', isAlive: true, largest };
      });
      return { mtu: 1450, overhead: 50, ways };
    },
  });
  await watch.start();
  t.after(() => watch.stop());
  await clock.advance(20_000);
  return { clock, watch, path, limits, sent };
}

test('a path that narrows is adapted to within a minute, also twice, and restored when it heals', async (t) => {
  const { clock, watch, path, limits } = await watching(t, 100);
  for (const mtu of [1400, 1348]) {
    path.mtu = mtu;
    await clock.advance(MINUTE_MS);
    assert.deepEqual([...limits], [['n0', mtu]]);
  }
  await clock.advance(10 * MINUTE_MS);
  assert.deepEqual([[...limits], watch.blackHoles()], [[['n0', 1348]], []]);
  path.mtu = 1500;
  await clock.advance(3 * MINUTE_MS);
  assert.equal(limits.size, 0);
});

for (const [cause, fault, minutes] of [
  ['it is too narrow', { mtu: 1000 }, 1],
  ['it has a custom route', { mtu: 1348, hasCustomRoute: true }, 1],
  ['the peer does not adapt', { mtu: 1348, isPeerAdapting: false }, 3],
] as const) {
  test(`a black hole is reported until it heals if ${cause}`, async (t) => {
    const { clock, watch, path } = await watching(t);
    Object.assign(path, fault);
    await clock.advance(minutes * MINUTE_MS);
    assert.deepEqual(watch.blackHoles(), [{ nodeId: 'n0', mtu: fault.mtu }]);
    await clock.advance(20 * MINUTE_MS);
    assert.match(watch.warnings().join(), /Packets over \d+ bytes to or from the node at n0/);
    path.mtu = 1500;
    await clock.advance(MINUTE_MS);
    assert.deepEqual(watch.blackHoles(), []);
  });
}

test('a path that drops fragments keeps its limit, and is not measured again and again', async (t) => {
  const { clock, watch, path, limits, sent } = await watching(t);
  Object.assign(path, { mtu: 1348, dropsFragments: true });
  await clock.advance(5 * MINUTE_MS);
  const { checks } = sent;
  await clock.advance(60 * MINUTE_MS);
  assert.deepEqual([sent.checks, limits.size, watch.blackHoles()], [checks, 1, []]);
});

test('without an overlay in use it sends nothing, and takes the results of other probes', async (t) => {
  const { clock, watch, path, limits, sent } = await watching(t, 3, false);
  await clock.advance(60 * MINUTE_MS);
  assert.deepEqual(sent, { probes: 0, checks: 1 });
  path.mtu = 1348;
  watch.observe('n0', 'drops-large');
  await clock.advance(1);
  assert.equal(limits.get('n0'), 1348);
});

test('among 1,000 nodes the probes are bounded, and reach every path in turn', async (t) => {
  const { clock, path, limits, sent } = await watching(t, 999);
  path.mtu = 1348;
  await clock.advance(8 * MINUTE_MS);
  assert.equal(limits.size, 1);
  assert.ok(sent.probes <= 8 * (FINDING_LIMITS.mtuProbes.max + 1), `${sent.probes}`);
});

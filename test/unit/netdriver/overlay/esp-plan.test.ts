import assert from 'node:assert/strict';
import { test } from 'node:test';
import { overlayMtu } from '../../../../common/cluster/overlay-mtu.ts';
import type { EspState } from '../../../../netdriver/kernel/encryption.ts';
import {
  type EspPlan,
  type EspView,
  espOps,
  nameOf,
  planEsp,
  reqidOf,
} from '../../../../netdriver/overlay/esp-plan.ts';

const key = (n: number) => Buffer.alloc(32, n);
const member = (n: number, nonce = n) => ({
  nodeId: `node${n}`,
  dataPathAddr: `192.0.2.${n}`,
  espNonce: Buffer.alloc(16, nonce),
});
const members = [member(1), member(2), member(3)];
const viewOf = (n: number, keys = [key(3), key(2), key(1)], all = members): EspView => {
  return { keys, members: all, nodeId: `node${n}`, nonce: Buffer.alloc(16, n) };
};
const textOf = (state: EspPlan['leaving'][number]) =>
  `${nameOf(state)} ${state.key.toString('hex')}`;
const port = 4790;

test('what one node sends with, the other one receives with', () => {
  const [one, two] = [planEsp(viewOf(1)), planEsp(viewOf(2))];
  const toTwo = one.leaving.filter(({ destination }) => destination === '192.0.2.2').map(textOf);
  const atTwo = new Set(two.arriving.map(textOf));
  assert.equal(toTwo.length, 2);
  assert.ok(toTwo.every((state) => atTwo.has(state)));
  assert.equal(two.arriving.length, 6);
});

test('no two directions, pairs, keys or lives of a node share a key', () => {
  const reborn = members.map((one) => (one.nodeId === 'node2' ? member(2, 9) : one));
  const plans = [
    ...[1, 2, 3].map((n) => planEsp(viewOf(n))),
    planEsp(viewOf(1, undefined, reborn)),
    planEsp(viewOf(1, [key(4)])),
  ];
  const keys = plans.flatMap(({ leaving }) => leaving.map((state) => state.key.toString('hex')));
  // To node 3 nothing changed by the new life of node 2.
  assert.equal(new Set(keys).size, keys.length - 2);
});

test('a key is received before and after anybody sends with it', () => {
  const steps = [0, 1, 2, 3].map((n) => [key(n + 3), key(n + 2), key(n + 1)]);
  for (const [index, keys] of steps.entries()) {
    const { reqid, leaving } = planEsp(viewOf(1, keys));
    const used = leaving.filter((state) => state.reqid === reqid);
    const toTwo = used.filter(({ destination }) => destination === '192.0.2.2').map(textOf);
    assert.equal(toTwo.length, 1);
    // Node 2 heard of the change before node 1, or hears of it later.
    for (const others of [steps[index - 1], keys, steps[index + 1]]) {
      if (!others) continue;
      const there = planEsp(viewOf(2, others)).arriving.map(textOf);
      assert.ok(there.includes(toTwo[0] ?? ''));
    }
  }
});

test('nothing leaves before the others know the nonce of today, and never to a node without one', () => {
  const stale = planEsp({ ...viewOf(1), nonce: Buffer.alloc(16, 7) });
  assert.deepEqual(stale, { arriving: [], leaving: [], reqid: undefined });
  assert.deepEqual(espOps(stale, [], { port, isIpv6: false, keys: [] }).at(-1), {
    op: 'set-policy',
    direction: 'out',
    port,
    isIpv6: false,
  });
  const unable = [member(1), { ...member(2), espNonce: Buffer.alloc(0) }];
  assert.deepEqual(planEsp(viewOf(1, undefined, unable)).leaving, []);
});

test('a state to send with stays until its key is forgotten, one to receive with goes with its node', () => {
  const present: EspState[] = [];
  const follow = (view: EspView) => {
    const plan = planEsp(view);
    const ops = espOps(plan, present, { port, isIpv6: false, keys: view.keys });
    for (const op of ops) {
      if (op.op === 'add-state') present.push(op);
      if (op.op !== 'del-state') continue;
      present.splice(
        present.findIndex((state) => nameOf(state) === nameOf(op)),
        1,
      );
    }
    return ops.map(({ op }) => op);
  };
  const added = follow(viewOf(1));
  assert.deepEqual(added.slice(-2), ['set-policy', 'set-policy']);
  assert.deepEqual(follow(viewOf(1)), ['set-policy', 'set-policy']);
  follow(viewOf(1, undefined, [member(1), member(2)]));
  const toThree = () => present.filter(({ destination }) => destination === '192.0.2.3');
  assert.equal(toThree().length, 2);
  assert.equal(present.filter(({ destination }) => destination === '192.0.2.1').length, 3);
  follow(viewOf(1, [key(5), key(4), key(3)], [member(1), member(2)]));
  assert.deepEqual(
    toThree().map(({ reqid }) => reqid),
    [reqidOf(key(3))],
  );
});

test('packets of full size fit into the frames of the underlay', () => {
  const mtu = (asked: string) =>
    overlayMtu({ options: { encrypted: '', 'com.docker.network.driver.mtu': asked } });
  assert.deepEqual(['', '1500', '1501', '9000'].map(mtu), [1424, 1424, 1424, 8924]);
  assert.equal(overlayMtu({ options: {} }), 1450);
  // A header of IPv6 has 20 bytes more.
  const isOverIpv6 = true;
  assert.equal(overlayMtu({ options: {}, isOverIpv6 }), 1430);
  assert.equal(overlayMtu({ options: { encrypted: '' }, isOverIpv6 }), 1404);
});

test('where the nodes are by IPv6, so are the states and the policies', () => {
  const byIpv6 = members.map((one, i) => ({ ...one, dataPathAddr: `fd00::${i + 1}` }));
  // Of another family, and not to be reached.
  const view = viewOf(1, undefined, [...byIpv6, member(4)]);
  const plan = planEsp(view);
  const destinations = new Set(plan.leaving.map(({ destination }) => destination));
  assert.deepEqual([...destinations], ['fd00::2', 'fd00::3']);
  const policies = espOps(plan, [], { port, isIpv6: true, keys: view.keys }).slice(-2);
  assert.ok(policies.every((op) => 'isIpv6' in op && op.isIpv6));
});

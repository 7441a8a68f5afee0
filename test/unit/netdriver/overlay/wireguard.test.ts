import assert from 'node:assert/strict';
import { test } from 'node:test';
import { overlayMtu } from '../../../../common/cluster/overlay-mtu.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import { WIREGUARD_NETNS } from '../../../../netdriver/base/names.ts';
import { Wireguard } from '../../../../netdriver/overlay/wireguard.ts';
import { keysOf } from '../../../../netdriver/overlay/wireguard-plan.ts';
import { FakeKernel } from '../support/fake-kernel.ts';

const members = [1, 2, 3].map((n) => ({
  nodeId: `node${n}`,
  dataPathAddr: `192.0.2.${n}`,
  wireguardKey: keysOf(Buffer.alloc(32, n)).publicKey,
}));
const [self, other, third] = members as [Member, Member, Member];
type Member = (typeof members)[number];

function joined(kernel: FakeKernel, dataPathAddr = self.dataPathAddr, isNeeded = false) {
  const wireguard = new Wireguard({ kernel, logger: silentLogger });
  wireguard.start();
  const gossipKey = Buffer.alloc(32, 1);
  wireguard.join({ nodeId: self.nodeId, dataPathAddr, gossipKey, port: 4792, isNeeded });
  return wireguard;
}

function able(): FakeKernel {
  const kernel = new FakeKernel();
  kernel.wireguardState = { key: '', port: 0, peers: [] };
  return kernel;
}

const peersOf = (kernel: FakeKernel) =>
  kernel.wireguardState?.peers.map(({ key, address }) => [key, address]).sort();
const asPeers = (...some: Member[]) =>
  some.map((one) => [one.wireguardKey.toString('base64'), one.dataPathAddr]).sort();

test('a kernel without WireGuard has no key, and no network that asks for it', async () => {
  const kernel = new FakeKernel();
  const wireguard = joined(kernel);
  assert.equal(wireguard.key.length, 0);
  await assert.rejects(wireguard.protect('network a'), /network a is encrypted with WireGuard/);
  assert.deepEqual(kernel.netnsNames(), []);
});

test('a device that is alone in its namespace knows the other members by their keys', async () => {
  const kernel = able();
  const wireguard = joined(kernel);
  assert.deepEqual(wireguard.key, self.wireguardKey);
  await wireguard.learn(members);
  assert.deepEqual(kernel.netnsNames(), [], 'no network asks for it yet');
  await wireguard.protect('secret');
  assert.deepEqual(peersOf(kernel), asPeers(other, third));
  const { links, addresses, routes } = kernel.state(WIREGUARD_NETNS);
  assert.deepEqual(
    links.map(({ kind, up }) => [kind, up]),
    [['wireguard', true]],
  );
  assert.deepEqual(addresses, [{ dev: 'wg0', address: '192.0.2.1/32' }]);
  assert.deepEqual(
    routes.map(({ to, dev }) => [to, dev]),
    [['0.0.0.0/0', 'wg0']],
  );
  assert.deepEqual(wireguard.agreements(), new Map());
  const [first, ...rest] = kernel.wireguard(WIREGUARD_NETNS, 'wg0').peers;
  assert.ok(first && kernel.wireguardState);
  const peers = [{ ...first, agreedAt: 5000 }, ...rest];
  kernel.wireguardState = { ...kernel.wireguardState, peers };
  assert.deepEqual(wireguard.agreements(), new Map([[other.nodeId, new Date(5000)]]));
  const moved = { ...other, dataPathAddr: '192.0.2.9' };
  await wireguard.learn([self, moved]);
  assert.deepEqual(peersOf(kernel), asPeers(moved));
  await wireguard.leave();
  assert.deepEqual(kernel.netnsNames(), []);
});

test('peers stay while the managers do not tell the key of this node', async () => {
  const kernel = able();
  const wireguard = joined(kernel);
  await wireguard.protect('secret');
  const none = Buffer.alloc(0);
  await wireguard.learn([{ ...self, wireguardKey: none }, other]);
  assert.deepEqual(peersOf(kernel), []);
  await wireguard.learn(members);
  // A manager of an earlier release leads for a while.
  await wireguard.learn(members.map((one) => ({ ...one, wireguardKey: none })));
  assert.deepEqual(peersOf(kernel), asPeers(other, third));
});

test('a restart changes nothing but the address of a node that has another one', async () => {
  const kernel = able();
  const wireguard = joined(kernel);
  await wireguard.learn(members);
  await wireguard.protect('secret');
  const before = kernel.wireguardState;
  await joined(kernel, '192.0.2.7', true).learn([]);
  assert.equal(kernel.wireguardState, before);
  const { addresses } = kernel.state(WIREGUARD_NETNS);
  assert.deepEqual(addresses, [{ dev: 'wg0', address: '192.0.2.7/32' }]);
});

test('a removed device is made again, with all that it knew', async () => {
  const kernel = able();
  const wireguard = joined(kernel);
  await wireguard.learn(members);
  await wireguard.protect('secret');
  const before = kernel.wireguardState;
  assert.deepEqual(await wireguard.protect('secret'), []);
  await kernel.deleteLinks(WIREGUARD_NETNS, ['wg0']);
  const [repair] = await wireguard.protect('secret');
  assert.deepEqual(repair, { kind: 'device', netns: WIREGUARD_NETNS, what: 'no device wg0' });
  assert.deepEqual(kernel.wireguardState, before);
});

test('there is room for what WireGuard adds', () => {
  const options = { encrypted: 'wireguard' };
  assert.equal(overlayMtu({ options }), 1390);
  assert.equal(overlayMtu({ options, isOverIpv6: true }), 1338);
});

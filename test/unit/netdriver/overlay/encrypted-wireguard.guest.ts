import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { after, before, test } from 'node:test';
import { macOf } from '../../../../netdriver/base/ipv4.ts';
import { WIREGUARD_NETNS } from '../../../../netdriver/base/names.ts';
import { keysOf } from '../../../../netdriver/overlay/wireguard-plan.ts';
import { eventually } from '../../../support/eventually.ts';
import { endpointConfig, overlayNetwork, sandboxConfig } from '../support/builders.ts';
import { testGrantKeys, testPeers } from '../support/granted-driver.ts';
import { Laboratory, remains, type TestHost } from '../support/hosts.ts';
import {
  ask,
  askUdp,
  greet,
  greetUdp,
  pour,
  SILENCE_MS,
  swallow,
  underLoad,
} from '../support/sockets.ts';
import { Capture } from './capture.ts';
import { vxlanPacket } from './vxlan-packet.ts';

const CHANGES = Number(process.env['KEY_CHANGES']);
const HANDSHAKE_GAP_MS = 50;
const TEXT = 'a text that everybody knows';
const secret = overlayNetwork('secret', { options: { encrypted: 'wireguard' } });

/** Two hosts, and a container on each that is on a network encrypted by WireGuard. */
class Pair {
  readonly lab: Laboratory;
  readonly containers = [sandboxConfig('one'), sandboxConfig('two')] as const;
  readonly netns = this.containers.map(({ containerId }) => containerId.slice(0, 12)) as [
    string,
    string,
  ];

  constructor(isByIpv6: boolean) {
    this.lab = new Laboratory(2, { isByIpv6 });
  }

  get hosts(): [TestHost, TestHost] {
    return this.lab.hosts as [TestHost, TestHost];
  }

  async start(): Promise<void> {
    await this.lab.start();
    for (const [index, { driver }] of this.hosts.entries()) {
      const config = this.containers[index as 0 | 1];
      await driver.createSandbox(config);
      const endpoint = endpointConfig(config.containerName, secret, `10.0.1.${3 + index}/24`);
      await driver.connect(config.containerId, endpoint);
    }
    await this.tellAll();
    await greet(this.hosts[1].kernel, this.netns[1], 80, TEXT);
  }

  /**
   * What managers tell, also of other nodes with these keys. One host after the other: kernels that greet each
   * other at the same moment try again after five seconds, and in a slow guest such a moment is long.
   */
  async tellAll(others: readonly Buffer[] = []): Promise<void> {
    const keys = [...this.hosts.map(({ driver }) => driver.wireguardKey), ...others];
    const prefix = this.hosts[0].identity.dataPathAddr.slice(0, -1);
    const peers = testPeers((index) => `${prefix}${index}`).map((peer, index) => ({
      ...peer,
      wireguardKey: keys[index] ?? Buffer.alloc(0),
    }));
    for (const { driver } of this.hosts) await driver.setPeers(peers, testGrantKeys, []);
  }

  /** Resolves with how many datagrams there were, of which none was lost. */
  underLoad(work: () => Promise<void>): Promise<number> {
    const [from, to] = this.hosts.map(({ kernel }, i) => ({ kernel, netns: this.netns[i] ?? '' }));
    assert.ok(from && to);
    return underLoad(from, { ...to, address: '10.0.1.4' }, work);
  }

  async talk(): Promise<void> {
    await eventually(async () => {
      const answer = await ask(this.hosts[0].kernel, this.netns[0], '10.0.1.4', 80, 1000);
      assert.match(answer, new RegExp(TEXT));
    });
  }
}

const byIpv4 = new Pair(false);
const byIpv6 = new Pair(true);
before(() => byIpv4.start());
after(async () => {
  await byIpv4.lab.remove();
  await byIpv6.lab.remove();
});

const peersOf = ({ kernel }: TestHost) => kernel.wireguard(WIREGUARD_NETNS, 'wg0').peers;

async function isHidden(pair: Pair): Promise<void> {
  const [a, b] = pair.hosts;
  const size = 200_000;
  const capture = new Capture(a.kernel.netnsPath(''));
  await pair.talk();
  await swallow(b.kernel, pair.netns[1], 81, size);
  assert.equal((await pour(a.kernel, pair.netns[0], '10.0.1.4', 81, size)).length, size);
  const packets = capture.end();
  assert.ok(!packets.some((packet) => packet.includes(TEXT)));
  // Frames of Ethernet without their checksum. By IPv6 12 bytes are left, too few for another 16.
  const most = Math.max(...packets.map((packet) => packet.length));
  assert.equal(most, pair === byIpv4 ? 1514 : 1502);
}

test('what the network carries is read by nobody on the way, and fits', () => isHidden(byIpv4));

test('where the path carries less, the host divides what it encrypted', async () => {
  const [a, b] = byIpv4.hosts;
  const narrow = { to: `${b.ip}/32`, dev: 'up0', mtu: 1400 };
  await a.kernel.apply('', [{ op: 'set-route', ...narrow }]);
  const size = 50_000;
  await swallow(b.kernel, byIpv4.netns[1], 84, 10);
  const capture = new Capture(a.kernel.netnsPath(''));
  assert.match(await pour(a.kernel, byIpv4.netns[0], '10.0.1.4', 84, size), /^50000 /);
  const sent = capture.end().filter((packet) => packet[29] === a.index);
  const most = Math.max(...sent.map((packet) => packet.length));
  assert.ok(most > 1000 && most <= 14 + narrow.mtu, `${most} bytes`);
  await a.kernel.apply('', [{ op: 'del-route', to: narrow.to, dev: narrow.dev }]);
});

test('nodes come and go thirty times under load, and no datagram is lost', async () => {
  const [a] = byIpv4.hosts;
  const sent = await byIpv4.underLoad(async () => {
    for (let i = 1; i <= 30; i++) await byIpv4.tellAll([Buffer.alloc(32, i)]);
  });
  assert.ok(sent > 30, `only ${sent} datagrams`);
  assert.equal(peersOf(a).length, 2);
  await byIpv4.tellAll();
  assert.equal(peersOf(a).length, 1);
});

test(`the kernels agree on keys ${CHANGES} times under load, and no datagram is lost`, async (t) => {
  const [a, b] = byIpv4.hosts;
  const { port } = a.kernel.wireguard(WIREGUARD_NETNS, 'wg0');
  // The same key, with a bit that X25519 ignores: the kernel takes it for a new one, and agrees anew at once.
  const { privateKey } = keysOf(a.identity.gossipKey);
  privateKey[0] = (privateKey[0] ?? 0) | 1;
  await greetUdp(b.kernel, byIpv4.netns[1], 85, 'two');
  const sent = await byIpv4.underLoad(async () => {
    for (let i = 0; i < CHANGES; i++) {
      const before = peersOf(a)[0]?.agreedAt ?? 0;
      // A kernel drops a handshake that follows the last within 20 ms, and the retry takes five seconds.
      await eventually(() => assert.ok(Date.now() - before > HANDSHAKE_GAP_MS, 'too soon'));
      const identity = { op: 'set-identity', privateKey, port } as const;
      await a.kernel.applyWireguard(WIREGUARD_NETNS, 'wg0', [identity]);
      await eventually(() => assert.ok((peersOf(a)[0]?.agreedAt ?? 0) > before));
      // Both use the new keys then. They know the last two, and usually have them for minutes.
      await askUdp(a.kernel, byIpv4.netns[0], '10.0.1.4', 85);
    }
  });
  t.diagnostic(`${sent} datagrams`);
  assert.ok(sent > CHANGES, `only ${sent} datagrams`);
});

test('what comes in clear for the network is dropped', async () => {
  const [, b] = byIpv4.hosts;
  const heard: string[] = [];
  const { fd } = b.kernel.openSocket(byIpv4.netns[1], {
    ...{ protocol: 'udp', address: '0.0.0.0', port: 83 },
  });
  const listener = createSocket('udp4').on('message', (data) => heard.push(data.toString()));
  await new Promise<void>((resolve) => listener.bind({ fd }, resolve));
  const send = async (from: TestHost['kernel'], netns: string) => {
    const outside = from.openSocket(netns, { protocol: 'udp', address: '0.0.0.0', port: 0 });
    const socket = createSocket('udp4');
    await new Promise<void>((resolve) => socket.bind({ fd: outside.fd }, resolve));
    const inner = { source: '10.0.1.3', destination: '10.0.1.4', mac: macOf('10.0.1.4') };
    const packet = vxlanPacket({ vni: 4097, ...inner, port: 83, text: netns });
    await new Promise((resolve) => socket.send(packet, 4789, b.ip, resolve));
    socket.close();
  };
  await send(byIpv4.lab.client, '');
  await new Promise((resolve) => setTimeout(resolve, SILENCE_MS));
  // The same packet from where another node would send it shows that it is as it should be.
  await eventually(async () => {
    await send(byIpv4.hosts[0].kernel, WIREGUARD_NETNS);
    assert.ok(heard.length > 0);
  });
  assert.deepEqual([...new Set(heard)], [WIREGUARD_NETNS]);
  listener.close();
});

test('without the device nothing leaves, and a new one greets the others', async () => {
  const [a] = byIpv4.hosts;
  const capture = new Capture(a.kernel.netnsPath(''));
  await a.kernel.deleteLinks(WIREGUARD_NETNS, ['wg0']);
  await byIpv4.talk();
  assert.ok(!capture.end().some((packet) => packet.includes(TEXT)));
  await eventually(() => assert.ok(a.repairs.includes('device')));
  await a.kernel.deleteLinks(WIREGUARD_NETNS, ['wg0']);
  // Nobody sends anything now.
  await eventually(() => assert.notEqual(peersOf(a)[0]?.agreedAt ?? 0, 0));
});

test('a restart of the daemon interrupts nothing, and the last network leaves nothing', async () => {
  const [a] = byIpv4.hosts;
  const { driver, kernel } = a;
  const state = driver.sandbox(byIpv4.containers[0].containerId);
  assert.ok(state);
  const known = peersOf(a);
  await driver.stop();
  a.driver = a.renew();
  await a.driver.start([state]);
  await a.driver.joinSwarm(a.identity);
  assert.deepEqual(a.driver.wireguardKey, driver.wireguardKey);
  assert.match(await ask(kernel, byIpv4.netns[0], '10.0.1.4', 80), new RegExp(TEXT));
  assert.deepEqual(peersOf(a), known);
  await a.driver.leaveSwarm();
  assert.ok(!remains(a).netns.includes(WIREGUARD_NETNS));
});

test('by IPv6 it is the same', async () => {
  await byIpv6.start();
  await isHidden(byIpv6);
});

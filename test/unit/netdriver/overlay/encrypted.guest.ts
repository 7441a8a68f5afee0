import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { after, before, test } from 'node:test';
import { macOf } from '../../../../netdriver/base/ipv4.ts';
import { eventually } from '../../../support/eventually.ts';
import { endpointConfig, overlayNetwork, sandboxConfig } from '../support/builders.ts';
import { testGrantKeys, testPeers } from '../support/granted-driver.ts';
import { inside, Laboratory, type TestHost } from '../support/hosts.ts';
import { ask, greet, pour, SILENCE_MS, swallow, underLoad } from '../support/sockets.ts';
import { Capture } from './capture.ts';
import './encrypted-ipv6.guest.ts';
import { vxlanPacket } from './vxlan-packet.ts';

const CHANGES = Number(process.env['KEY_CHANGES']);

/** Two hosts with a plain and an encrypted network, and a container on each host that is on both. */
const lab = new Laboratory(2);
const plain = overlayNetwork('plain');
const secret = overlayNetwork('secret', {
  subnets: [{ subnet: '10.0.2.0/24', gateway: '10.0.2.1', vni: 4098 }],
  options: { encrypted: '' },
});
const containers = [sandboxConfig('one'), sandboxConfig('two')];
const netnsOf = (index: number) => containers[index]?.containerId.slice(0, 12) ?? '';
let [a, b]: TestHost[] = [];
let keys = [randomBytes(32), randomBytes(32), randomBytes(32)];

/** What managers tell. The hosts follow at moments of their own. */
async function tellAll(): Promise<void> {
  const nonces = new Map(
    lab.hosts.map(({ identity, driver }) => [identity.nodeId, driver.espNonce]),
  );
  const peers = testPeers((index) => `192.168.90.${index}`).map((peer) => ({
    ...peer,
    espNonce: nonces.get(peer.nodeId) ?? Buffer.alloc(0),
  }));
  await Promise.all(lab.hosts.map(({ driver }) => driver.setPeers(peers, testGrantKeys, keys)));
}

before(async () => {
  await lab.start();
  [a, b] = lab.hosts;
  for (const [index, host] of lab.hosts.entries()) {
    const config = containers[index];
    assert.ok(config);
    await host.driver.createSandbox(config);
    for (const [subnet, network] of [plain, secret].entries()) {
      const address = `10.0.${subnet + 1}.${3 + index}/24`;
      const endpoint = endpointConfig(config.containerName, network, address);
      await host.driver.connect(config.containerId, endpoint);
    }
  }
  await tellAll();
});
after(() => lab.remove());

test('what an encrypted network carries is read by nobody on the way', async () => {
  assert.ok(a && b);
  const { kernel } = a;
  const text = 'a text that everybody knows';
  await greet(b.kernel, netnsOf(1), 80, text);
  for (const [ip, isReadable] of [
    ['10.0.1.4', true],
    ['10.0.2.4', false],
  ] as const) {
    const capture = new Capture(kernel.netnsPath(''));
    await eventually(async () => {
      assert.match(await ask(kernel, netnsOf(0), ip, 80, 1000), new RegExp(text));
    });
    const packets = capture.end();
    assert.ok(packets.length > 0);
    assert.equal(
      packets.some((packet) => packet.includes(text)),
      isReadable,
      ip,
    );
  }
});

test('packets of full size fit, whole and in both directions', async () => {
  assert.ok(a && b);
  const size = 200_000;
  const capture = new Capture(a.kernel.netnsPath(''));
  await swallow(b.kernel, netnsOf(1), 81, size);
  const answer = await pour(a.kernel, netnsOf(0), '10.0.2.4', 81, size);
  assert.equal(answer.length, size);
  const sizes = capture.end().map((packet) => packet.length);
  // An Ethernet frame without its checksum.
  assert.equal(Math.max(...sizes), 1514);
});

test(`${CHANGES} keys are changed under load, and no datagram is lost`, async (t) => {
  assert.ok(a && b);
  const from = { kernel: a.kernel, netns: netnsOf(0) };
  const to = { kernel: b.kernel, netns: netnsOf(1), address: '10.0.2.4' };
  const sent = await underLoad(from, to, async () => {
    for (let i = 0; i < CHANGES; i++) {
      keys = [randomBytes(32), ...keys.slice(0, 2)];
      await tellAll();
    }
  });
  t.diagnostic(`${sent} datagrams`);
  assert.ok(sent > CHANGES, `only ${sent} datagrams`);
  // Two keys to send with and three to receive with, the one other host: nothing piles up.
  assert.ok(a.kernel.espStates().length <= 6, `${a.kernel.espStates().length} states`);
});

test('what comes in clear for an encrypted network is dropped', takesNothingInClear);

async function takesNothingInClear(): Promise<void> {
  assert.ok(b);
  const heard: string[] = [];
  const { fd } = b.kernel.openSocket(netnsOf(1), { protocol: 'udp', address: '0.0.0.0', port: 83 });
  const listener = createSocket('udp4').on('message', (data) => heard.push(data.toString()));
  await new Promise<void>((resolve) => listener.bind({ fd }, resolve));
  const outside = lab.client.openSocket('', { protocol: 'udp', address: '0.0.0.0', port: 0 });
  const socket = createSocket('udp4');
  await new Promise<void>((resolve) => socket.bind({ fd: outside.fd }, resolve));
  const send = (vni: number, ip: string, port: number) => {
    const inner = { vni, source: ip.replace(/4$/, '3'), destination: ip, mac: macOf(ip), port: 83 };
    socket.send(vxlanPacket({ ...inner, text: `${vni} on ${port}` }), port, b?.ip);
  };
  // The plain one shows that the packets are as they should be.
  await eventually(() => {
    send(4098, '10.0.2.4', 4790);
    send(4098, '10.0.2.4', 4789);
    send(4097, '10.0.1.4', 4789);
    assert.ok(heard.length > 0);
  });
  await new Promise((resolve) => setTimeout(resolve, SILENCE_MS));
  assert.deepEqual([...new Set(heard)], ['4097 on 4789']);
  socket.close();
  listener.close();
}

test('nothing leaves in clear when the kernel lost its states, until all know new keys', async () => {
  assert.ok(a);
  const { driver, kernel } = a;
  const nonce = driver.espNonce;
  // Drift repair may rekey before `setPeers` does.
  const told = new Promise<void>((resolve) => driver.onEspNonce(resolve));
  await kernel.applyIpsec(
    kernel.espStates().map(({ destination, spi }) => ({ op: 'del-state', destination, spi })),
  );
  const capture = new Capture(kernel.netnsPath(''));
  await assert.rejects(ask(kernel, netnsOf(0), '10.0.2.4', 80, 1000));
  const port = Buffer.from([4790 >> 8, 4790 & 0xff]);
  assert.ok(!capture.end().some((packet) => packet.includes(port)));
  await driver.setPeers([], testGrantKeys, keys);
  await told;
  assert.notDeepEqual(driver.espNonce, nonce);
  await tellAll();
  await eventually(async () => {
    assert.match(await ask(kernel, netnsOf(0), '10.0.2.4', 80, 1000), /everybody knows/);
  });
});

test('policies that another program removed are back soon', async () => {
  assert.ok(a);
  const { kernel } = a;
  const policies = () => inside(kernel, '', 'ip', 'xfrm', 'policy').match(/dport 4790/g)?.length;
  assert.equal(policies(), 2);
  inside(kernel, '', 'ip', 'xfrm', 'policy', 'flush');
  await eventually(() => assert.equal(policies(), 2));
  assert.match(await ask(kernel, netnsOf(0), '10.0.2.4', 80), /everybody knows/);
});

test('so are the rules', async () => {
  assert.ok(a);
  const { driver, kernel } = a;
  inside(kernel, '', 'nft', 'flush', 'ruleset');
  await eventually(async () => assert.ok(await kernel.nftTable('', 'inet swarm')));
  assert.deepEqual(driver.warnings(), []);
});

test('without policies, and a daemon to put them back, nothing leaves or comes in clear', async () => {
  assert.ok(b);
  const { driver, kernel } = b;
  const state = driver.sandbox(containers[1]?.containerId ?? '');
  assert.ok(state);
  await driver.stop();
  inside(kernel, '', 'ip', 'xfrm', 'policy', 'flush');
  const capture = new Capture(kernel.netnsPath(''));
  await assert.rejects(ask(kernel, netnsOf(1), '10.0.2.3', 80, 1000));
  const port = Buffer.from([4790 >> 8, 4790 & 0xff]);
  // Of UDP, behind the headers of Ethernet and IP.
  assert.ok(!capture.end().some((packet) => packet.subarray(36, 38).equals(port)));
  await takesNothingInClear();
  b.driver = b.renew();
  await b.driver.start([state]);
  await b.driver.joinSwarm(b.identity);
  await tellAll();
});

test('a restart of the daemon interrupts nothing, and the last network leaves nothing', async () => {
  assert.ok(a);
  const { driver, kernel } = a;
  const states = kernel.espStates();
  const state = driver.sandbox(containers[0]?.containerId ?? '');
  assert.ok(state);
  await driver.stop();
  a.driver = a.renew();
  await a.driver.start([state]);
  assert.deepEqual(a.driver.espNonce, driver.espNonce);
  await a.driver.joinSwarm(a.identity);
  assert.match(await ask(kernel, netnsOf(0), '10.0.2.4', 80), /everybody knows/);
  assert.deepEqual(kernel.espStates(), states);
  await a.driver.leaveSwarm();
  assert.deepEqual(kernel.espStates(), []);
  assert.equal(await kernel.nftTable('', 'inet swarm'), undefined);
});

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { stepTowards } from '../../../../common/cluster/data-path.ts';
import { DataPathObstacle, EncryptionStage } from '../../../../proto/gen/swarm/data_path.ts';
import { GossipPort } from '../../../../proto/gen/swarm/gossip.ts';
import { eventually } from '../../../support/eventually.ts';
import {
  attachment,
  endpointConfig,
  ingressNetwork,
  overlayNetwork,
  sandboxConfig,
} from '../support/builders.ts';
import { testGrantKeys, testPeers } from '../support/granted-driver.ts';
import { inside, Laboratory, type TestHost } from '../support/hosts.ts';
import { listenForMarkers, sendMarker } from '../support/marker.ts';
import { ask, greet, pour, swallow, underLoad } from '../support/sockets.ts';
import { Capture } from './capture.ts';

const { OFF, RECEIVING, SENDING, ON } = EncryptionStage;
const TEXT = 'a text that everybody knows';
const PORT = GossipPort.fromPartial({ targetPort: 80, publishedPort: 8080 });
const DEADLINE_MS = 180_000;

const lab = new Laboratory(2);
const containers = [sandboxConfig('one'), sandboxConfig('two')] as const;
const [one = '', two = ''] = containers.map(({ containerId }) => containerId.slice(0, 12));
let [a, b] = [] as unknown as [TestHost, TestHost];
let serial = 0;
let bulkPort = 100;

before(async () => {
  await lab.start();
  [a, b] = lab.hosts as [TestHost, TestHost];
  for (const [index, config] of containers.entries()) {
    const { driver } = lab.hosts[index] as TestHost;
    await driver.setNodeAttachments([attachment(ingressNetwork, `10.0.0.${2 + index}/24`)]);
    await driver.createSandbox(config);
    const address = `10.0.1.${3 + index}/24`;
    await driver.connect(config.containerId, endpointConfig('c', overlayNetwork('n'), address));
  }
  const { containerId } = containers[1];
  const service = { virtualIp: '10.0.0.9', ingressPorts: [PORT] };
  await b.driver.connect(containerId, endpointConfig('c', ingressNetwork, '10.0.0.5/24', service));
  await b.driver.enableService(containerId);
  await tellPeers();
  await greet(b.kernel, two, 80, TEXT);
});
after(() => lab.remove());

async function tellPeers(): Promise<void> {
  const peers = testPeers((index) => `192.168.90.${index}`)
    .slice(0, 2)
    .map((peer, index) => ({ ...peer, wireguardKey: [a, b][index]!.driver.wireguardKey }));
  for (const { driver } of lab.hosts) await driver.setPeers(peers, testGrantKeys, []);
}

function tell({ driver }: TestHost, encryption: EncryptionStage, target: EncryptionStage): void {
  const mode = { isFiltered: true, encryption };
  const next = stepTowards(mode, { ...mode, encryption: target });
  driver.setDataPath({ mode, next, serial, isSwitching: true });
}

function reports(host: TestHost, ...obstacles: DataPathObstacle[]): Promise<void> {
  return eventually(() => {
    const report = host.driver.dataPathCondition().dataPathReport;
    assert.equal(report?.serial, serial);
    assert.ok(
      obstacles.length === 0 || obstacles.includes(report.obstacle),
      JSON.stringify(report),
    );
    assert.notEqual(report.obstacle, DataPathObstacle.FAILED, report.error);
  }, DEADLINE_MS);
}

/** Over the overlay and through the published port. Resolves with whether a capture shows the text. */
async function talk(): Promise<boolean> {
  const capture = new Capture(a.kernel.netnsPath(''));
  await eventually(async () => {
    assert.match(await ask(a.kernel, one, '10.0.1.4', 80, 5_000), new RegExp(TEXT));
    assert.match(await ask(lab.client, '', a.ip, 8080, 5_000), new RegExp(TEXT));
  });
  const isUdp = (frame: Buffer) => frame[23] === 17;
  return capture.end().some((frame) => isUdp(frame) && frame.includes(TEXT));
}

/** One host after the other, so that they talk at adjacent stages. */
async function step(stage: EncryptionStage, target: EncryptionStage): Promise<void> {
  serial += 1;
  for (const host of lab.hosts) {
    tell(host, stage, target);
    await reports(host);
    await talk();
  }
  for (const host of lab.hosts) await reports(host, DataPathObstacle.NONE);
}

async function assertCarriesBulk(mtu: number): Promise<void> {
  for (const [host, netns] of [[a, one] as const, [b, two] as const]) {
    assert.equal(host.kernel.links(netns).find(({ name }) => name === 'eth0')?.mtu, mtu);
  }
  assert.match(inside(b.kernel, two, 'ip', 'route'), new RegExp(`^default .* mtu ${mtu}`, 'm'));
  const clamp = inside(a.kernel, 'ingress_sbox', 'nft', 'list', 'table', 'ip', 'swarm');
  assert.match(clamp, new RegExp(`size set ${mtu - 40}`));
  await swallow(b.kernel, two, ++bulkPort, 10);
  assert.match(await pour(a.kernel, one, '10.0.1.4', bulkPort, 100_000), /^100000 /);
}

const withLoad = (work: () => Promise<void>) =>
  underLoad(
    { kernel: a.kernel, netns: one },
    { kernel: b.kernel, netns: two, address: '10.0.1.4' },
    work,
  );

test('a stateful firewall that blocks the WireGuard port holds the switch up', async () => {
  assert.equal(await talk(), true);
  const firewall = `table ip own { chain input { type filter hook input priority 0; ct state established accept; udp dport 4792 drop; }; }`;
  inside(b.kernel, '', 'nft', firewall);
  await withLoad(async () => {
    serial += 1;
    tell(a, RECEIVING, ON);
    await reports(a, DataPathObstacle.PORT_BLOCKED);
    // The handshake that this host starts opens its firewall for WireGuard's own packets.
    tell(b, RECEIVING, ON);
    await reports(a, DataPathObstacle.NONE);
    await reports(b, DataPathObstacle.PORT_BLOCKED);
    inside(b.kernel, '', 'nft', 'delete', 'table', 'ip', 'own');
    await reports(b, DataPathObstacle.NONE);
  });
});

test('the switch to WireGuard loses no datagram, and leaves nothing readable', async () => {
  await withLoad(async () => {
    for (const stage of [SENDING, ON]) await step(stage, ON);
  });
  assert.equal(await talk(), false);
  await assertCarriesBulk(1390);
});

test('a packet with the source address of a member enters no overlay', async () => {
  const heard = await listenForMarkers({ kernel: b.kernel, netns: two });
  await sendMarker({ kernel: a.kernel, netns: '' }, b.ip, 'plain');
  await eventually(async () => {
    await sendMarker({ kernel: a.kernel, netns: 'swarm_wireguard' }, b.ip, 'encrypted');
    assert.equal(heard.has('encrypted'), true);
  });
  assert.deepEqual([...heard], ['encrypted']);
});

test('a restarted daemon keeps encrypting before any manager answers', async () => {
  const state = b.driver.sandbox(containers[1].containerId);
  assert.ok(state);
  await b.driver.stop();
  b.driver = b.renew();
  await b.driver.start([state]);
  await b.driver.joinSwarm(b.identity);
  await tellPeers();
  await b.driver.enableService(containers[1].containerId);
  assert.equal(await talk(), false);
  await assertCarriesBulk(1390);
});

test('the switch back loses no datagram either', async () => {
  await withLoad(async () => {
    for (const stage of [SENDING, RECEIVING, OFF]) await step(stage, OFF);
  });
  assert.equal(await talk(), true);
  await assertCarriesBulk(1450);
});

test('a node that has missed all stages catches up', async () => {
  serial += 1;
  for (const host of lab.hosts) tell(host, ON, ON);
  for (const host of lab.hosts) await reports(host, DataPathObstacle.NONE);
  assert.equal(await talk(), false);
});

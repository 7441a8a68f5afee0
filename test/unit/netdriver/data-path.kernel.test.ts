import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { DataPathObstacle, EncryptionStage } from '../../../proto/gen/swarm/data_path.ts';
import { SEND } from '../../../swarmctl/cluster/provision/network/scripts.ts';
import { eventually } from '../../support/eventually.ts';
import {
  attachment,
  endpointConfig,
  ingressNetwork,
  overlayNetwork,
  sandboxConfig,
} from './support/builders.ts';
import { testGrantKeys, testPeers } from './support/granted-driver.ts';
import { inside, Laboratory, noRoot, type TestHost } from './support/hosts.ts';
import { listenForMarkers, sendMarker } from './support/marker.ts';
import { ask, greet } from './support/sockets.ts';

const modeWith = (isFiltered: boolean) => ({ isFiltered, encryption: EncryptionStage.OFF });
const ENFORCED = { mode: modeWith(true), serial: 2, isSwitching: true };
const SECOND_ADDRESS = '192.168.90.101';

describe('the VXLAN filter', { skip: noRoot }, () => {
  const lab = new Laboratory(2);
  const containers = [sandboxConfig('one'), sandboxConfig('two')];
  const [one = '', two = ''] = containers.map(({ containerId }) => containerId.slice(0, 12));
  let [a, b] = [] as unknown as [TestHost, TestHost];
  let heard: Set<string>;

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
    await greet(b.kernel, two, 80, 'hello');
    heard = await listenForMarkers({ kernel: b.kernel, netns: two });
    await talk();
  });
  after(() => lab.remove());

  const talk = () =>
    eventually(async () => assert.match(await ask(a.kernel, one, '10.0.1.4', 80, 1000), /hello/));
  const fromOutside = (text: string) => sendMarker({ kernel: lab.client, netns: '' }, b.ip, text);
  const reportOf = ({ driver }: TestHost, serial: number) =>
    eventually(() => {
      const report = driver.dataPathCondition().dataPathReport;
      assert.equal(report?.serial, serial);
      return report;
    });
  /** A member's marker follows on the same path, so the first would have arrived before it. */
  async function assertDropped(send: (text: string) => Promise<void>, text: string) {
    await send(text);
    await eventually(async () => {
      await sendMarker({ kernel: a.kernel, netns: '' }, b.ip, `after ${text}`);
      assert.equal(heard.has(`after ${text}`), true);
    });
    assert.ok(!heard.has(text), `"${text}" reached the container`);
  }

  test('at first only reports a non-member', async () => {
    await fromOutside('reported');
    await eventually(() => assert.equal(heard.has('reported'), true));
    assert.deepEqual(b.driver.dataPathCondition().vxlanSenders, { ips: [lab.clientIp] });
    assert.match(b.driver.warnings().join(), /1 VXLAN packets from non-members: 192.168.90.200/);
  });

  test('is not ready to enforce while a member sends from an unknown address', async () => {
    inside(a.kernel, '', 'ip', 'addr', 'add', `${SECOND_ADDRESS}/24`, 'dev', 'up0');
    inside(a.kernel, '', 'ip', 'route', 'add', b.ip, 'dev', 'up0', 'src', SECOND_ADDRESS);
    b.driver.setDataPath({ ...ENFORCED, mode: modeWith(false), next: modeWith(true), serial: 1 });
    const { obstacle, peerIds } = await reportOf(b, 1);
    assert.deepEqual([obstacle, peerIds], [DataPathObstacle.UNKNOWN_SOURCE, [a.identity.nodeId]]);
    await talk();
  });

  test('accepts every address that a member has reported', async () => {
    await eventually(() => assert.equal(a.driver.hostAddresses.includes(SECOND_ADDRESS), true));
    const peers = testPeers((index) => `192.168.90.${index}`).map((peer, index) =>
      index === 0 ? { ...peer, otherAddrs: { ips: [...a.driver.hostAddresses] } } : peer,
    );
    await b.driver.setPeers(peers, testGrantKeys, []);
    await eventually(async () =>
      assert.equal((await reportOf(b, 1)).obstacle, DataPathObstacle.NONE),
    );
    for (const host of lab.hosts) host.driver.setDataPath(ENFORCED);
    for (const host of lab.hosts) await reportOf(host, 2);
    await talk();
  });

  test('drops the packets of a non-member, and those that a container forges', async () => {
    await assertDropped(fromOutside, 'outside');
    await assertDropped((text) => sendMarker({ kernel: a.kernel, netns: one }, b.ip, text), 'own');
    assert.deepEqual(b.driver.warnings(), []);
  });

  test('passes the probes of a machine that is about to join', async () => {
    const nft = (text: string) => inside(b.kernel, '', 'nft', text);
    nft('add table ip later');
    nft('add chain ip later input { type filter hook input priority 20; }');
    nft(`add rule ip later input ip saddr ${lab.clientIp} udp dport 4789 counter`);
    const probe = `0 udp - ${b.ip} 4789 128 token`;
    inside(lab.client, '', 'sh', '-c', 'echo "$1" | perl -e "$2"', 'sh', probe, SEND);
    await eventually(() => assert.match(nft('list table ip later'), /packets [1-9]/));
  });

  test('returns after the ruleset was flushed, and takes senders for no drift', async () => {
    assert.deepEqual(b.repairs, []);
    inside(b.kernel, '', 'nft', 'flush', 'ruleset');
    await eventually(() => assert.equal(b.kernel.nftTables('').includes('ip swarm_vxlan'), true));
    await assertDropped(fromOutside, 'flushed');
  });

  test('holds through a firewall reload while the daemon is down, and is gone after leaving', async () => {
    const state = b.driver.sandbox(containers[1]?.containerId ?? '');
    assert.ok(state);
    inside(a.kernel, '', 'ip', 'route', 'del', b.ip);
    await b.driver.stop();
    await assertDropped(fromOutside, 'stopped');
    inside(b.kernel, '', 'nft', 'flush', 'ruleset');
    await assertDropped(fromOutside, 'stopped and flushed');
    b.driver = b.renew();
    await b.driver.start([state]);
    await b.driver.joinSwarm(b.identity);
    await b.driver.setPeers(
      testPeers((index) => `192.168.90.${index}`),
      testGrantKeys,
    );
    await assertDropped(fromOutside, 'restarted');
    await b.driver.leaveSwarm();
    assert.doesNotMatch(b.kernel.nftTables('').join(), /swarm_vxlan/);
    assert.equal(inside(b.kernel, '', 'ip', 'xfrm', 'policy'), '');
  });
});

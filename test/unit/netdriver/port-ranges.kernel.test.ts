import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { GossipPort } from '../../../proto/gen/swarm/gossip.ts';
import { eventually } from '../../support/eventually.ts';
import { attachment, endpointConfig, ingressNetwork, sandboxConfig } from './support/builders.ts';
import { inside, Laboratory, noRoot, type TestHost } from './support/hosts.ts';
import { ask, askUdp, greet, greetUdp } from './support/sockets.ts';

const UDP = 1;
const COUNT = 1000;

describe('a range of published ports', { skip: noRoot }, () => {
  const task = sandboxConfig('media.1.task');
  const netns = task.containerId.slice(0, 12);
  let lab: Laboratory;
  let first: TestHost;
  let second: TestHost;

  const range = (published: number, target: number, protocol = 0, count = COUNT) =>
    Array.from({ length: count }, (_, i) =>
      GossipPort.fromPartial({ publishedPort: published + i, targetPort: target + i, protocol }),
    );

  before(async () => {
    lab = new Laboratory(2);
    await lab.start();
    [first, second] = lab.hosts as [TestHost, TestHost];
    for (const { driver, index } of lab.hosts) {
      await driver.setNodeAttachments([attachment(ingressNetwork, `10.0.0.${index + 1}/24`)]);
    }
    await first.driver.createSandbox(task);
    const ingressPorts = [
      ...range(30_000, 30_000),
      ...range(30_000, 30_000, UDP),
      ...range(40_000, 20_000, 0, 10),
      ...range(40_000, 20_000, UDP, 10),
    ];
    const service = { id: 'media', name: 'media', ingressPorts };
    const endpoint = endpointConfig(task.containerName, ingressNetwork, '10.0.0.10/24', service);
    await first.driver.connect(task.containerId, endpoint);
    await first.driver.enableService(task.containerId);
    for (const port of [30_000, 30_999, 20_007]) {
      await greet(first.kernel, netns, port, `tcp${port}`);
      await greetUdp(first.kernel, netns, port, `udp${port}`);
    }
  });
  after(() => lab.remove());

  async function assertAnswers(): Promise<void> {
    const targets = { 30000: 30_000, 30999: 30_999, 40007: 20_007 };
    for (const [port, target] of Object.entries(targets)) {
      for (const { ip } of lab.hosts) {
        const asked = await ask(lab.client, '', ip, Number(port));
        assert.equal(asked, `tcp${target} ${lab.clientIp}`);
        const datagram = await askUdp(lab.client, '', ip, Number(port));
        assert.equal(String(datagram), `udp${target} ${lab.clientIp}`);
      }
    }
    await assert.rejects(ask(lab.client, '', second.ip, 31_000), /ECONNREFUSED/);
  }

  test('answers on every port, with few rules and sockets', async () => {
    await eventually(assertAnswers);
    for (const [host, where] of [
      [first, netns],
      [first, ''],
      [second, ''],
      [second, 'ingress_sbox'],
    ] as const) {
      const lines = inside(host.kernel, where, 'nft', 'list', 'ruleset').split('\n');
      assert.ok(lines.length < 300, `${lines.length} lines in "${where}"`);
    }
    second.kernel.reservePort('', 'tcp', '', 30_500).release();
    await eventually(() =>
      assert.throws(() => second.kernel.reservePort('', 'tcp', '', 40_005), /EADDRINUSE/),
    );
  });

  test('stays when the daemon starts again', async () => {
    await second.driver.stop();
    second.driver = second.renew();
    await second.driver.start([]);
    await assertAnswers();
    await second.driver.joinSwarm(second.identity);
    await assertAnswers();
  });

  test('may lose a port to another service', async () => {
    const other = sandboxConfig('web.1.task');
    await second.driver.createSandbox(other);
    const service = { id: 'web', name: 'web', ingressPorts: range(30_500, 80, 0, 1) };
    const endpoint = endpointConfig(other.containerName, ingressNetwork, '10.0.0.11/24', service);
    await second.driver.connect(other.containerId, endpoint);
    await second.driver.enableService(other.containerId);
    await greet(second.kernel, other.containerId.slice(0, 12), 80, 'web');
    await eventually(async () =>
      assert.match(await ask(lab.client, '', first.ip, 30_500), /^web /),
    );
    await assertAnswers();
  });
});

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { containerNetns, INGRESS_NETNS } from '../../../../netdriver/base/names.ts';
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
import { Laboratory, type TestHost } from '../support/hosts.ts';
import { ask, greet, pour, swallow } from '../support/sockets.ts';
import { Capture } from './capture.ts';

const CANARY = 'the body of a response';
const TASK_IP = '10.0.0.10';
const SIZE = 100_000;

async function distributeKeys({ hosts }: Laboratory): Promise<void> {
  const keys = [randomBytes(32), randomBytes(32), randomBytes(32)];
  const peers = hosts.map(({ driver: { espNonce, wireguardKey }, ip }, index) => ({
    ...testPeers(() => ip)[index]!,
    espNonce,
    wireguardKey,
  }));
  for (const { driver } of hosts) await driver.setPeers(peers, testGrantKeys, keys);
}

for (const encrypted of ['', 'wireguard']) {
  test(`an ingress network that is recreated with ${encrypted || 'ESP'} carries routes and published ports`, async (t) => {
    const lab = new Laboratory(2);
    t.after(() => lab.remove());
    await lab.start();
    const [entry, home] = lab.hosts as [TestHost, TestHost];
    const secret = { ...ingressNetwork, id: overlayNetwork('secret').id, options: { encrypted } };
    for (const network of [ingressNetwork, secret]) {
      for (const { driver, index } of lab.hosts)
        await driver.setNodeAttachments([attachment(network, `10.0.0.${index + 1}/24`)]);
    }
    await distributeKeys(lab);
    const task = sandboxConfig('web.1.task');
    await home.driver.createSandbox(task);
    const endpoint = endpointConfig(task.containerName, secret, `${TASK_IP}/24`, {
      id: 'web',
      name: 'web',
      ingressPorts: [GossipPort.fromPartial({ publishedPort: 8081, targetPort: 81 })],
      routedPorts: [80, 81].map((port) => ({ targetPort: port, dialPort: port })),
    });
    await home.driver.connect(task.containerId, endpoint);
    await home.driver.enableService(task.containerId);
    await greet(home.kernel, containerNetns(task.containerId), 80, CANARY);
    await swallow(home.kernel, containerNetns(task.containerId), 81, SIZE);

    const capture = new Capture(entry.kernel.netnsPath(''));
    const answer = await eventually(
      () => ask(entry.kernel, INGRESS_NETNS, TASK_IP, 80, 3_000),
      120_000,
    );
    const packets = capture.end();
    assert.equal(answer, `${CANARY} 10.0.0.2`);
    assert.ok(packets.length > 0);
    assert.ok(!packets.some((packet) => packet.includes(CANARY)));
    assert.equal((await pour(entry.kernel, INGRESS_NETNS, TASK_IP, 81, SIZE)).length, SIZE);
    assert.equal(
      (await eventually(() => pour(lab.client, '', entry.ip, 8081, SIZE), 120_000)).length,
      SIZE,
    );
  });
}

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { Kernel } from '../../../netdriver/kernel/types.ts';
import { GossipPort } from '../../../proto/gen/swarm/gossip.ts';
import { eventually } from '../../support/eventually.ts';
import { attachment, endpointConfig, ingressNetwork, sandboxConfig } from './support/builders.ts';
import { Laboratory } from './support/hosts.ts';
import { ask, greet } from './support/sockets.ts';

const SCTP = 2;
/** The guest is emulated. */
const PATIENCE_MS = 10_000;
const lab = new Laboratory(2);
const task = sandboxConfig('web.1.task');

/** The same kernel, whose streams are of SCTP. */
function overSctp(kernel: Kernel): Kernel {
  const openSocket: Kernel['openSocket'] = (netns, init) =>
    kernel.openSocket(netns, { ...init, protocol: 'sctp' });
  return { openSocket } as Kernel;
}

before(async () => {
  await lab.start();
  for (const { driver, index } of lab.hosts) {
    await driver.setNodeAttachments([attachment(ingressNetwork, `10.0.0.${index + 1}/24`)]);
  }
  const [first] = lab.hosts;
  assert.ok(first);
  await first.driver.createSandbox(task);
  const port = { publishedPort: 3868, targetPort: 38, protocol: SCTP };
  const service = { id: 'web', name: 'web', ingressPorts: [GossipPort.fromPartial(port)] };
  const endpoint = endpointConfig(task.containerName, ingressNetwork, '10.0.0.10/24', service);
  await first.driver.connect(task.containerId, endpoint);
  await first.driver.enableService(task.containerId);
  await greet(overSctp(first.kernel), task.containerId.slice(0, 12), 38, 'task');
});
after(() => lab.remove());

test('a port of SCTP answers on every node', async () => {
  for (const { ip } of lab.hosts) {
    await eventually(async () => {
      const answer = await ask(overSctp(lab.client), '', ip, 3868, PATIENCE_MS, 'hello');
      assert.equal(answer, `task ${lab.clientIp}`);
    });
  }
});

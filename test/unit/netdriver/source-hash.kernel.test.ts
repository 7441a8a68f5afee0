import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { GossipPort } from '../../../proto/gen/swarm/gossip.ts';
import { eventually } from '../../support/eventually.ts';
import { attachment, endpointConfig, ingressNetwork, sandboxConfig } from './support/builders.ts';
import { Laboratory, noRoot, type TestHost } from './support/hosts.ts';
import { askUdp, greetUdp } from './support/sockets.ts';

const PORT = 5300;
const CLIENTS = Array.from({ length: 12 }, (_, index) => `192.168.90.${201 + index}`);

describe('balancing by the client’s address', { skip: noRoot }, () => {
  const network = { ...ingressNetwork, options: { 'swarm.balancer.scheduler': 'sh' } };
  let lab: Laboratory;

  before(async () => {
    lab = new Laboratory(2);
    await lab.start();
    for (const { driver, index } of lab.hosts) {
      await driver.setNodeAttachments([attachment(network, `10.0.0.${index + 1}/24`)]);
    }
    await lab.client.apply(
      '',
      CLIENTS.map((ip) => ({ op: 'add-address', dev: 'up0', address: `${ip}/24` })),
    );
  });
  after(() => lab.remove());

  async function startTask({ driver, kernel }: TestHost, name: string, ip: string): Promise<void> {
    const config = sandboxConfig(name);
    const { containerId } = config;
    await driver.createSandbox(config);
    const ingressPorts = [
      GossipPort.fromPartial({ publishedPort: PORT, targetPort: PORT, protocol: 1 }),
    ];
    await driver.connect(containerId, endpointConfig(name, network, ip, { ingressPorts }));
    await greetUdp(kernel, containerId.slice(0, 12), PORT, name);
    await driver.enableService(containerId);
  }

  /** The task that each client reaches through a host. */
  const tasksOf = (host: TestHost) =>
    Promise.all(
      CLIENTS.map(async (client) => {
        const answer = await askUdp(lab.client, '', host.ip, PORT, Buffer.from('?'), client);
        const [task, address] = answer.toString().split(' ');
        assert.equal(address, client);
        return task;
      }),
    );

  test('a client has the same task through every node, also after the rules changed', async () => {
    const [a, b] = lab.hosts as [TestHost, TestHost];
    await startTask(a, 'one', '10.0.0.10/24');
    await startTask(b, 'two', '10.0.0.11/24');
    const before = await eventually(async () => {
      const [throughA, throughB] = [await tasksOf(a), await tasksOf(b)];
      assert.deepEqual(throughA, throughB);
      assert.deepEqual([...new Set(throughA)].sort(), ['one', 'two']);
      return throughA;
    });
    await startTask(b, 'three', '10.0.0.12/24');
    await eventually(async () => {
      for (const host of lab.hosts) {
        const after = await tasksOf(host);
        assert.ok(after.includes('three'));
        // Nobody moved but to the new task.
        assert.deepEqual(
          after.filter((task, i) => task !== 'three' && task !== before[i]),
          [],
        );
      }
    });
  });
});

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { balancerNetns, containerNetns } from '../../../netdriver/base/names.ts';
import { eventually } from '../../support/eventually.ts';
import { attachment, endpointConfig, overlayNetwork, sandboxConfig } from './support/builders.ts';
import { Laboratory, noRoot } from './support/hosts.ts';
import { ask, greet, IMPATIENCE_MS } from './support/sockets.ts';

describe('an overlay with two subnets of both families', { skip: noRoot }, () => {
  const network = overlayNetwork('wide', {
    subnets: [3, 4].map((n) => ({
      subnet: `10.0.${n}.0/24`,
      gateway: `10.0.${n}.1`,
      vni: 4100 + n,
      ipv6: { subnet: `fd00:${n}::/64`, gateway: `fd00:${n}::1` },
    })),
  });
  /** Host 1 has its balancer on the first subnet, host 2 on the second. */
  const subnetOf = (index: number) => index + 2;
  const containers = [1, 2].map((index) => sandboxConfig(`web.${index}.task`));
  const virtual = ['10.0.3.2', '10.0.4.2', 'fd00:3::2', 'fd00:4::2'];
  let lab: Laboratory;

  before(async () => {
    lab = new Laboratory(2);
    await lab.start();
    for (const { driver, index, kernel } of lab.hosts) {
      const subnet = subnetOf(index);
      await driver.setNodeAttachments([attachment(network, `10.0.${subnet}.9/24`)]);
      const config = containers[index - 1]!;
      const service = { id: `svc${index}`, name: `web${index}`, virtualIp: `10.0.${subnet}.2` };
      await driver.createSandbox(config);
      await driver.connect(
        config.containerId,
        endpointConfig(config.containerName, network, `10.0.${subnet}.3/24`, service),
      );
      await driver.enableService(config.containerId);
      await greet(kernel, containerNetns(config.containerId), 80, `web${index}`, '::');
    }
  });
  after(() => lab.remove());

  /** From each container, which task answers at each virtual address. */
  async function answers(): Promise<string[][]> {
    const from = lab.hosts.map(({ index, kernel }) =>
      Promise.all(
        virtual.map(async (address) => {
          const netns = containerNetns(containers[index - 1]!.containerId);
          return (await ask(kernel, netns, address, 80, IMPATIENCE_MS)).split(' ')[0] ?? '';
        }),
      ),
    );
    return Promise.all(from);
  }
  const expected = ['web1', 'web2', 'web1', 'web2'];

  test('virtual addresses of both answer on each', async () => {
    await eventually(async () => assert.deepEqual(await answers(), [expected, expected]));
  });

  test('a balancer gets back the device that it has on the other subnet', async () => {
    const [first] = lab.hosts;
    await first!.kernel.deleteLinks(balancerNetns(network.id), ['eth2']);
    await eventually(async () => assert.deepEqual(await answers(), [expected, expected]));
    assert.ok(first!.kernel.hasLink(balancerNetns(network.id), 'eth2'));
  });
});

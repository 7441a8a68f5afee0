import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { GATEWAY_NETWORK } from '../../../../netdriver/base/names.ts';
import type { SandboxState } from '../../../../netdriver/base/types.ts';
import { HOST } from '../../../../netdriver/kernel/types.ts';
import { attachment, endpointConfig, overlayNetwork, sandboxConfig } from '../support/builders.ts';
import { back, useFakeNodes } from '../support/fake-tasks.ts';

const inner = overlayNetwork('inner', {
  subnets: [{ subnet: '10.0.2.0/24', gateway: '10.0.2.1', vni: 4098 }],
});

describe('adoption', () => {
  const newNode = useFakeNodes();

  test('the gateway bridge survives a first sandbox that no longer needs it', async () => {
    const node = await newNode();
    await node.driver.setNodeAttachments([
      attachment(inner, '10.0.2.9/24'),
      attachment(back, '10.0.1.9/24'),
    ]);
    const run = async (network: typeof back, address: string): Promise<SandboxState> => {
      const config = sandboxConfig(network.name);
      await node.driver.createSandbox(config);
      await node.driver.connect(config.containerId, endpointConfig('a', network, address));
      return node.driver.sandbox(config.containerId) as SandboxState;
    };
    const bridge = () => {
      const links = node.kernel.links(HOST);
      const index = links.find(({ name }) => name === GATEWAY_NETWORK)?.index;
      return {
        index,
        ports: links.filter(({ master }) => index && master === index).map(({ name }) => name),
      };
    };
    const external = await run(back, '10.0.1.3/24');
    const expected = bridge();
    const wired = await run(inner, '10.0.2.3/24');
    assert.equal(bridge().ports.length, 2);
    // As 0.2.0 left it: on an internal network, and yet on the gateway bridge.
    const endpoints = wired.endpoints.map((one) => ({
      ...one,
      network: { ...one.network, internal: true },
    }));

    await node.driver.stop();
    await node.renew().start([{ ...wired, endpoints }, external]);
    assert.deepEqual(bridge(), expected);
  });
});

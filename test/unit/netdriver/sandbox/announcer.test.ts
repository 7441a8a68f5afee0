import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { convergenceTime } from '../../../../netdriver/gossip/sync/convergence-time.ts';
import { EndpointRecord } from '../../../../proto/gen/swarm/gossip.ts';
import { settle } from '../../../support/virtual-clock.ts';
import { endpointConfig, ingressNetwork, sandboxConfig } from '../support/builders.ts';
import { back, runTask, useFakeNodes, web } from '../support/fake-tasks.ts';
import { GossipBus } from '../support/gossip-bus.ts';

describe('draining a task', () => {
  const newNode = useFakeNodes();

  /** A node with a task of `web`, and another node whose task is wired but not ready. */
  async function taskAndSuccessor() {
    const bus = new GossipBus();
    const [node, other] = [await newNode(1, bus), await newNode(2, bus)];
    const id = await runTask(node);
    const config = sandboxConfig('web.2.next');
    const next = config.containerId;
    await other.driver.createSandbox(config);
    await other.driver.connect(next, endpointConfig('c', ingressNetwork, '10.0.0.6/24', web));
    await other.driver.connect(next, endpointConfig('d', back, '10.0.1.4/24', web));
    await settle();
    const isEnabled = () => node.driver.sandbox(id)?.serviceEnabled;
    return { bus, node, id, isEnabled, enableSuccessor: () => other.driver.enableService(next) };
  }

  test('disabling waits until the others had time to follow', async () => {
    const { node, id, isEnabled, enableSuccessor } = await taskAndSuccessor();
    await enableSuccessor();
    await settle();
    let done = false;
    const disabling = node.driver.disableService(id).then(() => {
      done = true;
    });
    assert.equal(isEnabled(), false);
    await node.clock.advance(convergenceTime(2) - 1);
    assert.equal(done, false);
    await node.clock.advance(1);
    await disabling;
  });

  test('the last known backend keeps its traffic until gossip brings another', async () => {
    const { bus, node, id, isEnabled, enableSuccessor } = await taskAndSuccessor();
    bus.deafen();
    await enableSuccessor();
    const disabling = node.driver.disableService(id);
    await node.clock.advance(200);
    assert.equal(isEnabled(), true);
    bus.hear();
    await settle();
    await node.clock.advance(50);
    assert.equal(isEnabled(), false);
    await node.clock.advance(convergenceTime(2));
    await disabling;
  });

  test('the last backend drains when gossip has had time to bring another', async () => {
    const { node, id, isEnabled } = await taskAndSuccessor();
    const disabling = node.driver.disableService(id);
    await node.clock.advance(convergenceTime(2) - 1);
    assert.equal(isEnabled(), true);
    await node.clock.advance(1);
    assert.equal(isEnabled(), false);
    await node.clock.advance(convergenceTime(2));
    await disabling;
  });

  test('a last backend that exits while it waits is not announced again', async () => {
    const { bus, node, id } = await taskAndSuccessor();
    const disabling = node.driver.disableService(id);
    await node.driver.removeSandbox(id);
    await node.clock.advance(convergenceTime(2));
    await disabling;
    const announced = [back, ingressNetwork].flatMap((one) => bus.rows(one.id, 'endpoints'));
    assert.ok(announced.every(({ value }) => EndpointRecord.decode(value).containerId !== id));
  });

  test('the convergence time grows slowly and is bounded', () => {
    assert.equal(convergenceTime(1), 0);
    assert.equal(convergenceTime(2), 500);
    assert.equal(convergenceTime(30), 1300);
    assert.equal(convergenceTime(100_000), 2000);
  });
});

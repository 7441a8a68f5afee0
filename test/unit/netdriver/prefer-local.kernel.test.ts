import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { GossipPort } from '../../../proto/gen/swarm/gossip.ts';
import { eventually } from '../../support/eventually.ts';
import { attachment, endpointConfig, ingressNetwork, sandboxConfig } from './support/builders.ts';
import { Laboratory, noRoot } from './support/hosts.ts';
import { ask, greet } from './support/sockets.ts';

describe('a port that prefers local tasks', { skip: noRoot }, () => {
  const tasks = ['one', 'two'].map((name) => sandboxConfig(name));
  const [one, two] = tasks.map(({ containerId }) => containerId) as [string, string];
  let lab: Laboratory;

  before(async () => {
    lab = new Laboratory(3);
    await lab.start();
    const port = GossipPort.fromPartial({ publishedPort: 80, targetPort: 80, preferLocal: true });
    for (const [i, { driver, kernel }] of lab.hosts.entries()) {
      await driver.setNodeAttachments([attachment(ingressNetwork, `10.0.0.${i + 2}/24`)]);
      const task = tasks[i];
      if (!task) continue;
      await driver.createSandbox(task);
      const service = { id: 'web', name: 'web', ingressPorts: [port] };
      const address = `10.0.0.${i + 10}/24`;
      const endpoint = endpointConfig(task.containerName, ingressNetwork, address, service);
      await driver.connect(task.containerId, endpoint);
      await greet(kernel, task.containerId.slice(0, 12), 80, task.containerName);
      await driver.enableService(task.containerId);
    }
  });
  after(() => lab.remove());

  /** Who answers on a node, of some connections. */
  async function answers(index: number): Promise<string[]> {
    const names = new Set<string>();
    for (let i = 0; i < 6; i++) {
      const [name = ''] = (await ask(lab.client, '', lab.hosts[index]?.ip ?? '', 80)).split(' ');
      names.add(name);
    }
    return [...names].sort();
  }
  const answer = (index: number, ...names: string[]) =>
    eventually(async () => assert.deepEqual(await answers(index), names));

  test('a node with a task has it answer, and others all tasks', async () => {
    await answer(0, 'one');
    await answer(1, 'two');
    await answer(2, 'one', 'two');
  });

  test('without its task a node has the others answer, and no connection fails', async () => {
    const [first, second] = lab.hosts;
    assert.ok(first && second);
    let isOver = false;
    const load = (async () => {
      while (!isOver) await answers(0);
    })();
    for (let i = 0; i < 3; i++) {
      await first.driver.disableService(one);
      await answer(0, 'two');
      await first.driver.enableService(one);
      await answer(0, 'one');
    }
    // Not in turns: what a node says of its own task overtakes what it hears of others.
    for (let i = 0; i < 3; i++) {
      await second.driver.disableService(two);
      await answer(1, 'one');
      await second.driver.enableService(two);
      await answer(1, 'two');
    }
    isOver = true;
    await load;
  });
});

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { containerNetns } from '../../../netdriver/base/names.ts';
import type { SandboxState } from '../../../netdriver/base/types.ts';
import { GossipPort } from '../../../proto/gen/swarm/gossip.ts';
import { eventually } from '../../support/eventually.ts';
import { attachment, endpointConfig, ingressNetwork, sandboxConfig } from './support/builders.ts';
import { Laboratory, noRoot, type TestHost } from './support/hosts.ts';
import { ask, greet, IMPATIENCE_MS } from './support/sockets.ts';

describe('the mesh of hosts that get IPv6 one after the other', { skip: noRoot }, () => {
  const tasks = ['web.1.one', 'web.2.two'].map((name) => sandboxConfig(name));
  const ingressPorts = [GossipPort.fromPartial({ publishedPort: 8080, targetPort: 80 })];
  let lab: Laboratory;
  let a: TestHost;
  let b: TestHost;

  const attachmentsOf = ({ index }: TestHost) => [
    attachment(ingressNetwork, `10.0.0.${index + 1}/24`),
  ];
  const switchIpv6 = async ({ kernel, ipv6 }: TestHost, isOn: boolean) => {
    kernel.setSysctls('', { 'net.ipv6.conf.all.disable_ipv6': isOn ? '0' : '1' });
    const address = `${ipv6}/64`;
    if (isOn) await kernel.apply('', [{ op: 'add-address', dev: 'up0', address }]);
  };
  /** A daemon of an earlier version, which wired IPv4 alone, left the same as one without IPv6. */
  const restart = async (host: TestHost) => {
    const id = tasks[host.index - 1]?.containerId ?? '';
    const running = [host.driver.sandbox(id) ?? []].flat();
    const states = JSON.parse(JSON.stringify(running)) as SandboxState[];
    await host.driver.stop();
    host.driver = host.renew();
    await host.driver.start(states);
    await host.driver.joinSwarm(host.identity);
    await host.driver.setNodeAttachments(attachmentsOf(host));
  };
  const answersOf = async (address: string) => {
    const answers = new Set<string>();
    for (let i = 0; i < 4; i++) {
      const answer = await ask(lab.client, '', address, 8080, IMPATIENCE_MS);
      answers.add(answer.split(' ')[0] ?? '');
    }
    return [...answers].sort();
  };
  const answer = (address: string, ...expected: string[]) =>
    eventually(async () => assert.deepEqual(await answersOf(address), expected));

  before(async () => {
    lab = new Laboratory(2);
    await lab.start();
    [a, b] = lab.hosts as [TestHost, TestHost];
    for (const [index, host] of lab.hosts.entries()) {
      await switchIpv6(host, false);
      const task = tasks[index]!;
      const address = `10.0.0.${20 + index}/24`;
      await restart(host);
      await host.driver.createSandbox(task);
      await host.driver.connect(
        task.containerId,
        endpointConfig(task.containerName, ingressNetwork, address, { ingressPorts }),
      );
      await host.driver.enableService(task.containerId);
      await greet(host.kernel, containerNetns(task.containerId), 80, `task${index}`, '::');
    }
  });
  after(() => lab.remove());

  test('without IPv6 nothing of it is there, and nothing is missed', async () => {
    for (const host of lab.hosts) {
      await answer(host.ip, 'task0', 'task1');
      assert.deepEqual([...host.kernel.nftTables('')].sort(), ['ip swarm', 'ip swarm_vxlan']);
      assert.deepEqual(host.repairs, []);
    }
  });

  test('a host that has it leads to the tasks that have it', async () => {
    await switchIpv6(a, true);
    await restart(a);
    await answer(a.ipv6, 'task0');
    for (const { ip } of lab.hosts) await answer(ip, 'task0', 'task1');
  });

  test('in the end every task answers on every host, though none was replaced', async () => {
    await switchIpv6(b, true);
    await restart(b);
    for (const { ip, ipv6 } of lab.hosts) {
      await answer(ip, 'task0', 'task1');
      await answer(ipv6, 'task0', 'task1');
    }
  });

  test('a host that loses it goes on by IPv4', async () => {
    await switchIpv6(a, false);
    await restart(a);
    await answer(b.ipv6, 'task1');
    for (const { ip } of lab.hosts) await answer(ip, 'task0', 'task1');
  });
});

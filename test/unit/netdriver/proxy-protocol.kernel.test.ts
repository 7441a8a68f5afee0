import assert from 'node:assert/strict';
import { createServer, type Server } from 'node:net';
import { after, before, describe, test } from 'node:test';
import type { Kernel, Netns } from '../../../netdriver/kernel/types.ts';
import { GossipPort } from '../../../proto/gen/swarm/gossip.ts';
import { eventually } from '../../support/eventually.ts';
import { attachment, endpointConfig, ingressNetwork, sandboxConfig } from './support/builders.ts';
import { Laboratory, noRoot } from './support/hosts.ts';
import { ask, greet, IMPATIENCE_MS, pour, swallow } from './support/sockets.ts';

const QUESTION = 'who am I?';
const SIZE = 8 * 1024 * 1024;
/** Of version 2, with addresses of IPv4. */
const HEADER_BYTES = 28;

describe('published ports with the PROXY protocol', { skip: noRoot }, () => {
  const tasks = ['one', 'two'].map((name) => sandboxConfig(name));
  const [one, two] = tasks.map(({ containerId }) => containerId) as [string, string];
  let lab: Laboratory;

  before(async () => {
    lab = new Laboratory(3);
    await lab.start();
    const ports = [
      { publishedPort: 80, targetPort: 8080, proxyProtocol: 1 },
      { publishedPort: 81, targetPort: 81, proxyProtocol: 2 },
      { publishedPort: 82, targetPort: 82 },
      { publishedPort: 90, targetPort: 8080, proxyProtocol: 1, on: ['up0'] },
    ].map((port) => GossipPort.fromPartial(port));
    for (const [i, { driver, kernel }] of lab.hosts.entries()) {
      await driver.setNodeAttachments([attachment(ingressNetwork, `10.0.0.${i + 2}/24`)]);
      const task = tasks[i];
      if (!task) continue;
      await driver.createSandbox(task);
      const service = {
        id: 'web',
        name: 'web',
        virtualIp: '10.0.0.100',
        ingressPorts: ports,
        ingressPortsProxied: ports.filter(({ proxyProtocol }) => proxyProtocol),
      };
      const address = `10.0.0.${i + 10}/24`;
      const endpoint = endpointConfig(task.containerName, ingressNetwork, address, service);
      await driver.connect(task.containerId, endpoint);
      const netns = task.containerId.slice(0, 12);
      await repeat(kernel, netns, 8080, task.containerName);
      await swallow(kernel, netns, 81, SIZE);
      await greet(kernel, netns, 82, task.containerName);
      await driver.enableService(task.containerId);
    }
    await eventually(async () => {
      for (const { ip } of lab.hosts) await ask(lab.client, '', ip, 82, IMPATIENCE_MS);
    });
  });
  after(() => lab.remove());

  const heard = async (kernel: Kernel, address: string) =>
    (await ask(kernel, '', address, 80, undefined, QUESTION)).replace(/ \d+ 80\r\n/, ' ');

  test('a port on an interface has the header by both families', async () => {
    const { ip, ipv6 } = lab.hosts[2]!;
    for (const address of [ip, ipv6]) {
      const answer = await ask(lab.client, '', address, 90, undefined, QUESTION);
      assert.match(answer, new RegExp(`PROXY TCP[46] \\S+ ${address} \\d+ 90\r\n`));
    }
  });

  test('tasks on all nodes hear who asked, and which address', async () => {
    const { client, clientIp, clientIpv6 } = lab;
    for (const { ip, ipv6, kernel } of lab.hosts) {
      const names = new Set<string>();
      for (let i = 0; i < 4; i++) {
        const [, name = '', header] = /^(\w+): (.*)$/.exec(await heard(client, ip)) ?? [];
        assert.equal(header, `PROXY TCP4 ${clientIp} ${ip} ${QUESTION}`);
        names.add(name);
      }
      assert.deepEqual([...names].sort(), ['one', 'two']);
      assert.match(await heard(client, ipv6), new RegExp(`PROXY TCP6 ${clientIpv6} ${ipv6} `));
      assert.match(await heard(kernel, '127.0.0.1'), /: PROXY TCP4 127.0.0.1 127.0.0.1 /);
    }
  });

  test('all bytes arrive both ways behind the header, also after the client ended', async () => {
    const answer = await pour(lab.client, '', lab.hosts[2]?.ip ?? '', 81, SIZE);
    assert.deepEqual([answer.length, answer.split(' ')[0]], [SIZE, `${SIZE + HEADER_BYTES}`]);
  });

  test('a port of the same service without it is as ever', async () => {
    const answer = await ask(lab.client, '', lab.hosts[2]?.ip ?? '', 82);
    assert.match(answer, new RegExp(`^(one|two) ${lab.clientIp}$`));
  });

  test('a task that is to end gets no new connections, and without any the port is closed', async () => {
    const [first, second, third] = lab.hosts;
    assert.ok(first && second && third);
    const answers = () => heard(lab.client, third.ip);
    await first.driver.disableService(one);
    await eventually(async () => {
      for (let i = 0; i < 4; i++) assert.match(await answers(), /^two: /);
    });
    await second.driver.disableService(two);
    await eventually(() => assert.rejects(answers, { code: 'ECONNREFUSED' }));
    await first.driver.enableService(one);
    await eventually(async () => assert.match(await answers(), /^one: /));
  });
});

/** A TCP server that answers a question with its name and all that it heard. */
async function repeat(kernel: Kernel, netns: Netns, port: number, name: string): Promise<Server> {
  const { fd } = kernel.openSocket(netns, { protocol: 'tcp', address: '0.0.0.0', port });
  const server = createServer((socket) => {
    let text = `${name}: `;
    socket.unref().setEncoding('utf8');
    socket.on('error', () => {});
    socket.on('data', (data) => {
      text += data;
      if (text.endsWith(QUESTION)) socket.end(text);
    });
  });
  server.unref();
  await new Promise<void>((resolve) => server.listen({ fd }, resolve));
  return server;
}

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, Socket } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { macOf } from '../../../netdriver/base/ipv4.ts';
import { containerNetns, INGRESS_NETNS, overlayNetns } from '../../../netdriver/base/names.ts';
import type { EndpointService, SandboxConfig } from '../../../netdriver/base/types.ts';
import { GossipPort } from '../../../proto/gen/swarm/gossip.ts';
import { eventually } from '../../support/eventually.ts';
import { vxlanPacket } from './overlay/vxlan-packet.ts';
import { attachment, endpointConfig, ingressNetwork, sandboxConfig } from './support/builders.ts';
import { inside, Laboratory, noRoot, type TestHost } from './support/hosts.ts';
import { ask, greet, IMPATIENCE_MS, SILENCE_MS, udpSocket } from './support/sockets.ts';

const WEB_IP = '10.0.0.10';
const ALIAS = 65_535;

describe('routed ports', { skip: noRoot }, () => {
  const web = sandboxConfig('web.1.task');
  const webNetns = containerNetns(web.containerId);
  /** A task of another service on each host, which has NET_ADMIN and no rules of its own. */
  const others: { host: TestHost; netns: string; config: SandboxConfig }[] = [];
  let lab: Laboratory;
  let home: TestHost;

  async function run(
    { driver, kernel }: TestHost,
    config: SandboxConfig,
    ip: string,
    service: Partial<EndpointService>,
  ): Promise<void> {
    await driver.createSandbox(config);
    await driver.connect(
      config.containerId,
      endpointConfig(config.containerName, ingressNetwork, `${ip}/24`, service),
    );
    await driver.enableService(config.containerId);
    const bridgeRules = () =>
      inside(kernel, overlayNetns(ingressNetwork.id), 'nft', 'list', 'ruleset');
    await eventually(async () => assert.ok(bridgeRules().includes(macOf(ip))));
  }

  async function assertProxiesConnect(): Promise<void> {
    for (const { kernel, index } of lab.hosts) {
      const dial = (port: number) =>
        eventually(() => ask(kernel, INGRESS_NETNS, WEB_IP, port, IMPATIENCE_MS));
      assert.equal(await dial(80), `plain 10.0.0.${index + 1}`);
      assert.equal(await dial(ALIAS), `aliased 10.0.0.${index + 1}`);
    }
  }

  async function assertTasksDoNot(): Promise<void> {
    await Promise.all(
      others.flatMap(({ host, netns }) => {
        inside(host.kernel, netns, 'nft', 'flush', 'ruleset');
        return [80, ALIAS].map((port) =>
          assert.rejects(ask(host.kernel, netns, WEB_IP, port, SILENCE_MS)),
        );
      }),
    );
  }

  before(async () => {
    lab = new Laboratory(2);
    await lab.start();
    home = lab.hosts[0]!;
    for (const host of lab.hosts) {
      await host.driver.setNodeAttachments([
        attachment(ingressNetwork, `10.0.0.${host.index + 1}/24`),
      ]);
      const config = sandboxConfig(`other.${host.index}.task`, { configuresNetwork: true });
      await run(host, config, `10.0.0.${20 + host.index}`, { id: 'other', name: 'other' });
      others.push({ host, config, netns: containerNetns(config.containerId) });
    }
    await run(home, web, WEB_IP, {
      id: 'web',
      name: 'web',
      ingressPorts: [GossipPort.fromPartial({ publishedPort: 8080, targetPort: 90 })],
      routedPorts: [
        { targetPort: 80, dialPort: 80 },
        { targetPort: 81, dialPort: 81 },
        { targetPort: 8080, dialPort: ALIAS },
      ],
    });
    await greet(home.kernel, webNetns, 80, 'plain');
    await greet(home.kernel, webNetns, 90, 'published');
    await greet(home.kernel, webNetns, 8080, 'aliased');
  });
  after(() => lab.remove());

  test('the proxy of each node connects', assertProxiesConnect);

  test('other tasks do not, on the same node or another', assertTasksDoNot);

  test('a client of the mesh gets only the published target', async () => {
    assert.match(await eventually(() => ask(lab.client, '', home.ip, 8080)), /^published/);
    for (const port of [80, ALIAS])
      await assert.rejects(ask(lab.client, '', home.ip, port, SILENCE_MS));
  });

  test("a task that is configured with another's address gets none of its requests", async () => {
    const { netns } = others[0]!;
    const ip = (where: string, line: string) =>
      inside(home.kernel, where, 'ip', ...line.split(' '));
    await greet(home.kernel, netns, 80, 'canary');
    ip(netns, 'address add 10.0.0.99/32 dev eth0');
    await assert.rejects(ask(home.kernel, INGRESS_NETNS, '10.0.0.99', 80, SILENCE_MS));
    ip(netns, 'address del 10.0.0.99/32 dev eth0');
  });

  test("hosts drop their containers' VXLAN packets for the ingress network", async (t) => {
    const { netns } = others[0]!;
    const receiver = await udpSocket({ kernel: home.kernel, netns }, home.ip, 7000);
    t.after(() => receiver.close());
    const first = once(receiver, 'message');
    const senders = [
      ...others.map(({ host, netns }) => ({ kernel: host.kernel, netns, text: 'container' })),
      { kernel: lab.hosts[1]!.kernel, netns: '', text: 'node' },
    ];
    for (const { text, ...place } of senders) {
      const socket = await udpSocket(place, home.ip);
      const inner = { source: '10.0.0.3', destination: '10.0.0.21', mac: macOf('10.0.0.21') };
      const canary = vxlanPacket({ ...inner, vni: 4096, port: 7000, text });
      await new Promise((resolve) => socket.send(canary, 4789, home.ip, resolve));
      socket.close();
    }
    assert.equal(String((await first)[0]), 'node');
  });

  for (const address of ['0.0.0.0', '::']) {
    test(`a drain waits for a proxy's connection to a server on ${address}`, async () => {
      const { kernel, driver } = home;
      const listener = kernel.openSocket(webNetns, { protocol: 'tcp', address, port: 81 });
      const server = createServer((socket) => socket.resume()).listen({ fd: listener.fd });
      const { fd } = kernel.openSocket(INGRESS_NETNS, {
        protocol: 'tcp',
        address: '0.0.0.0',
        port: 0,
      });
      const proxy = new Socket({ fd, readable: true, writable: true }).connect(81, WEB_IP);
      try {
        await once(proxy, 'connect');
        assert.deepEqual(kernel.connectedPeers(webNetns, [WEB_IP], [81]), ['10.0.0.2']);
        assert.deepEqual(kernel.connectedPeers(webNetns, [WEB_IP], [82]), []);
        assert.equal(driver.openRequests(web.containerId, 'routed'), 1);
      } finally {
        proxy.destroy();
        server.close();
      }
      await driver.drainRequests(web.containerId, Infinity);
      assert.deepEqual(kernel.connectedPeers(webNetns, [WEB_IP], [81]), []);
    });
  }

  for (const address of ['0.0.0.0', '::']) {
    test(`only connections that await a server on ${address} are busy`, async () => {
      const { kernel } = home;
      const listener = kernel.openSocket(webNetns, { protocol: 'tcp', address, port: 81 });
      const received: string[] = [];
      const busy = { port: 81, peer: '10.0.0.2' };
      const server = createServer((socket) =>
        socket
          .on('error', () => {})
          .on('data', (data) => {
            received.push(String(data));
            if (String(data) === 'quick') socket.write('ok');
          }),
      ).listen({ fd: listener.fd });
      const clients = ['quick', 'slow', 'slow', ''].map((request) => {
        const init = { protocol: 'tcp', address: '0.0.0.0', port: 0 } as const;
        const { fd } = kernel.openSocket(INGRESS_NETNS, init);
        const socket = new Socket({ fd, readable: true, writable: true }).connect(81, WEB_IP);
        socket.resume().write(request);
        return socket;
      });
      try {
        await eventually(() => {
          assert.equal(received.length, 3);
          assert.deepEqual(kernel.tcpConnections(webNetns, 'busy'), [busy, busy]);
        });
      } finally {
        for (const client of clients) client.destroy();
        server.close();
      }
    });
  }

  test('a daemon restart changes neither', async () => {
    const running = [web, others[0]!.config].map(
      ({ containerId }) => home.driver.sandbox(containerId)!,
    );
    await home.driver.stop();
    home.driver = home.renew();
    await home.driver.start(JSON.parse(JSON.stringify(running)));
    await home.driver.joinSwarm(home.identity);
    await assertProxiesConnect();
    await assertTasksDoNot();
  });
});

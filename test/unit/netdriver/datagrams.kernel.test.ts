import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { balancerNetns, INGRESS_NETNS } from '../../../netdriver/base/names.ts';
import type { SandboxState } from '../../../netdriver/base/types.ts';
import { GossipPort } from '../../../proto/gen/swarm/gossip.ts';
import {
  attachment,
  endpointConfig,
  ingressNetwork,
  overlayNetwork,
  sandboxConfig,
} from './support/builders.ts';
import { inside, Laboratory, noRoot, type TestHost } from './support/hosts.ts';
import { greetUdp, questionOf, SteadyClient } from './support/sockets.ts';

const UDP = 1;
const MESH_PORT = 5300;
const HOST_PORT = 5353;
const VIP = '10.0.1.2';
const REFUSED = /^ECONNREFUSED$/;

/** The connection tracker remembers where a flow led, for as long as the client goes on. */
describe('a client that never stops sending datagrams', { skip: noRoot }, () => {
  const network = overlayNetwork('back');
  const probe = sandboxConfig('probe');
  const netnsOf = (config: { containerId: string }) => config.containerId.slice(0, 12);
  const attachmentsOf = ({ index }: TestHost) => [
    attachment(ingressNetwork, `10.0.0.${1 + index}/24`),
    attachment(network, `10.0.1.${10 + index}/24`),
  ];
  let lab: Laboratory;
  let asked: TestHost;
  let other: TestHost;
  /** Through the mesh, through the address of the service, and through the mesh by IPv6. */
  let clients: SteadyClient[];

  before(async () => {
    lab = new Laboratory(2);
    await lab.start();
    [asked, other] = lab.hosts as [TestHost, TestHost];
    for (const host of lab.hosts) await host.driver.setNodeAttachments(attachmentsOf(host));
    await asked.driver.createSandbox(probe);
    await asked.driver.connect(probe.containerId, endpointConfig('probe', network, '10.0.1.5/24'));
    clients = [
      new SteadyClient(lab.client, '', asked.ip, MESH_PORT),
      new SteadyClient(asked.kernel, netnsOf(probe), VIP, 53),
      new SteadyClient(lab.client, '', asked.ipv6, MESH_PORT),
    ];
  });
  after(async () => {
    for (const client of clients) client.close();
    await lab.remove();
  });

  async function startTask(name: string, address: number): Promise<string> {
    const config = sandboxConfig(name);
    const ingressPorts = [
      GossipPort.fromPartial({ publishedPort: MESH_PORT, targetPort: 53, protocol: UDP }),
    ];
    const service = { ingressPorts, virtualIp: VIP };
    await other.driver.createSandbox(config);
    for (const [net, ip] of [
      [ingressNetwork, `10.0.0.${address}/24`],
      [network, `10.0.1.${address}/24`],
    ] as const) {
      await other.driver.connect(config.containerId, endpointConfig(name, net, ip, service));
    }
    await greetUdp(other.kernel, netnsOf(config), 53, name, '::');
    await other.driver.enableService(config.containerId);
    return config.containerId;
  }

  async function all(wanted: RegExp): Promise<void> {
    await Promise.all(clients.slice(0, 3).map((client) => client.hears(wanted)));
  }

  test('reaches the first task', async () => {
    await startTask('one', 20);
    await all(/^one /);
  });

  test('reaches its task although it began while no rules led there', async () => {
    await greetUdp(lab.client, '', 80, 'client');
    const own = netnsOf(probe);
    for (const netns of ['', INGRESS_NETNS, balancerNetns(network.id), own]) {
      inside(asked.kernel, netns, 'nft', 'flush', 'ruleset');
    }
    const lost: [SteadyClient, RegExp][] = [
      [new SteadyClient(lab.client, '', asked.ipv6, MESH_PORT), /^one /],
      [new SteadyClient(lab.client, '', asked.ip, MESH_PORT), /^one /],
      [new SteadyClient(asked.kernel, own, VIP, 53), /^one /],
      [new SteadyClient(asked.kernel, own, lab.clientIp, 80), /^client /],
      [new SteadyClient(asked.kernel, own, '127.0.0.11', 53, questionOf('probe')), /probe/],
    ];
    await Promise.all(lost.map(([client, wanted]) => client.hears(wanted)));
    for (const [client] of lost) client.close();
  });

  test('reaches the next task after a time without any', async () => {
    const one = sandboxConfig('one').containerId;
    await other.driver.disableService(one);
    await all(REFUSED);
    const two = await startTask('two', 21);
    await all(/^two /);
    await other.driver.removeSandbox(one);
    await other.driver.removeSandbox(two);
    await startTask('three', 22);
    await all(/^three /);
  });

  test('reaches its task while that gets another way outside, and loses it', async () => {
    const [bridge] = other.driver.localNetworks();
    assert.ok(bridge);
    const { containerId } = sandboxConfig('three');
    await other.driver.connect(containerId, endpointConfig('three', bridge));
    // That bridge has IPv4 alone, and so have answers.
    await Promise.all(
      [/^three /, /^three /, REFUSED].map((wanted, index) => clients[index]?.hears(wanted)),
    );
    await other.driver.disconnect(containerId, bridge.id);
    await all(/^three /);
  });

  test('reaches the task that came while the daemon of its node was away', async () => {
    const names = new SteadyClient(
      asked.kernel,
      netnsOf(probe),
      '127.0.0.11',
      53,
      questionOf('probe'),
    );
    clients.push(names);
    await names.hears(/probe/);
    const state = JSON.parse(JSON.stringify(asked.driver.sandbox(probe.containerId)));
    await asked.driver.stop();
    await other.driver.removeSandbox(sandboxConfig('three').containerId);
    await startTask('four', 23);
    asked.driver = asked.renew();
    await asked.driver.start([state as SandboxState]);
    await asked.driver.joinSwarm(asked.identity);
    await asked.driver.setNodeAttachments(attachmentsOf(asked));
    await names.hears(/probe/);
    await all(/^four /);
  });

  test('reaches the next container on a port of its host', async () => {
    const [bridge] = asked.driver.localNetworks();
    assert.ok(bridge);
    const ports = [
      { protocol: 'udp', containerPort: 53, hostPort: HOST_PORT, hostIp: '' } as const,
    ];
    const client = new SteadyClient(lab.client, '', asked.ip, HOST_PORT);
    clients.push(client);
    for (const name of ['first', 'second']) {
      const config = sandboxConfig(name, { ports });
      await asked.driver.createSandbox(config);
      await asked.driver.connect(config.containerId, endpointConfig(name, bridge));
      await greetUdp(asked.kernel, netnsOf(config), 53, name);
      await client.hears(new RegExp(`^${name} `));
      await asked.driver.removeSandbox(config.containerId);
      await client.hears(REFUSED);
    }
  });
});

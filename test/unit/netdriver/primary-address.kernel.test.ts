import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { containerNetns, INGRESS_NETNS } from '../../../netdriver/base/names.ts';
import type { NetworkConfig } from '../../../netdriver/base/types.ts';
import { GossipPort } from '../../../proto/gen/swarm/gossip.ts';
import { eventually } from '../../support/eventually.ts';
import {
  attachment,
  endpointConfig,
  ingressNetwork,
  overlayNetwork,
  sandboxConfig,
} from './support/builders.ts';
import { Laboratory, noRoot, type TestHost } from './support/hosts.ts';
import { ask, askUdp, greet, greetUdp, IMPATIENCE_MS } from './support/sockets.ts';

/** To a task, this client looks like a load balancer that hides client addresses. */
const IN_INGRESS = '10.0.0.200';
const ipv6 = { subnet: 'fd00:1::/64', gateway: 'fd00:1::1' };
const front = overlayNetwork('front', {
  subnets: [{ subnet: '10.0.1.0/24', gateway: '10.0.1.1', vni: 4097, ipv6 }],
});
const back = overlayNetwork('back', {
  internal: true,
  subnets: [{ subnet: '10.0.2.0/24', gateway: '10.0.2.1', vni: 4098 }],
});

describe('a server that binds one address', { skip: noRoot }, () => {
  let lab: Laboratory;
  let home: TestHost;

  /** Task `n` has the addresses that end in `n`. Its port 80 is routed, and published as `n`00 and, on the host, `n`05. */
  async function task(n: number, networks: readonly NetworkConfig[]) {
    const name = `web${n}`;
    const config = sandboxConfig(name, {
      hostname: name,
      ports: (['tcp', 'udp'] as const).map((protocol) => ({
        protocol,
        hostIp: '',
        hostPort: n * 100 + 5,
        containerPort: 80,
      })),
    });
    const ingressPorts = [0, 1].flatMap((protocol) =>
      [0, 1].map((i) =>
        GossipPort.fromPartial({ protocol, publishedPort: n * 100 + i, targetPort: 80 + i }),
      ),
    );
    const routedPorts = [{ targetPort: 80, dialPort: 80 }];
    const { containerId: id } = config;
    await home.driver.createSandbox(config);
    for (const network of networks) {
      const service = { id: name, name, ...(network.ingress && { ingressPorts, routedPorts }) };
      const address = network.subnets[0]!.subnet.replace('0/', `${n}/`);
      await home.driver.connect(id, endpointConfig(name, network, address, service));
    }
    await home.driver.enableService(id);
    const lines = home.driver.sandbox(id)!.info.hosts.split('\n');
    const named = lines.filter((line) => line.endsWith(name)).map((line) => line.split('\t')[0]);
    const netns = containerNetns(id);
    const listen = async (address: string, port = 80) => {
      await greet(home.kernel, netns, port, name, address);
      await greetUdp(home.kernel, netns, port, name, address);
    };
    return { named, netns, listen, partial: () => home.driver.partialPort(id) };
  }

  async function assertAnswers(n: number, host: TestHost, port: number): Promise<void> {
    const expected = `web${n} ${lab.clientIp}`;
    await eventually(async () =>
      assert.equal(await ask(lab.client, '', host.ip, port, IMPATIENCE_MS), expected),
    );
    assert.equal(String(await askUdp(lab.client, '', host.ip, port)), expected);
  }

  async function assertIngressAnswers(n: number): Promise<void> {
    for (const host of lab.hosts) {
      await assertAnswers(n, host, n * 100);
      assert.equal(
        await ask(host.kernel, INGRESS_NETNS, `10.0.0.${n}`, 80),
        `web${n} 10.0.0.${host.index + 1}`,
      );
      const answer = await askUdp(lab.client, '', host.ip, n * 100, undefined, IN_INGRESS);
      assert.equal(String(answer), `web${n} ${IN_INGRESS}`);
    }
  }

  before(async () => {
    lab = new Laboratory(2);
    await lab.start();
    home = lab.hosts[0]!;
    await lab.client.apply('', [{ op: 'add-address', dev: 'lo', address: `${IN_INGRESS}/32` }]);
    for (const { kernel } of lab.hosts)
      await kernel.apply('', [{ op: 'set-route', to: '0.0.0.0/0', via: lab.clientIp }]);
    for (const { driver, index } of lab.hosts)
      await driver.setNodeAttachments([attachment(ingressNetwork, `10.0.0.${index + 1}/24`)]);
  });
  after(() => lab.remove());

  for (const [n, network, address] of [
    [20, front, '10.0.1.20'],
    [30, back, '10.0.2.30'],
  ] as const) {
    test(`that of its hostname on ${network.name} serves peers, routes and all published ports`, async () => {
      const web = await task(n, [network, ingressNetwork]);
      assert.deepEqual(web.named, [address]);
      await web.listen(address);
      await web.listen('127.0.0.1', 9000);
      await assertIngressAnswers(n);
      await assertAnswers(n, home, n * 100 + 5);
      await assert.rejects(ask(lab.client, '', home.ip, n * 100 + 1), /ECONNREFUSED/);
      const peer = await task(n + 1, [network]);
      const answer = await eventually(() => ask(home.kernel, peer.netns, address, 80));
      assert.equal(String(await askUdp(home.kernel, peer.netns, address, 80)), answer);
      assert.equal(web.partial(), undefined);
    });
  }

  test('the wildcard address serves them too', async () => {
    const web = await task(40, [front, back, ingressNetwork]);
    await web.listen('::');
    await assertIngressAnswers(40);
    await assertAnswers(40, home, 4005);
    assert.equal(web.partial(), undefined);
    await web.listen('10.0.2.40', 81);
    assert.deepEqual(web.partial(), {
      port: '81/tcp',
      address: '10.0.2.40',
      closedNetworks: ['front'],
      isClosedToIngress: true,
      isIngressAddress: false,
    });
    await web.listen('::ffff:10.0.1.40', 81);
    assert.equal(web.partial(), undefined);
  });

  test('the ingress address is still reached, and a task of an earlier release keeps its hosts file', async () => {
    const [old, fresh] = [
      await task(50, [ingressNetwork, front]),
      await task(51, [front, ingressNetwork]),
    ];
    assert.deepEqual(old.named, ['10.0.0.50', '10.0.1.50', 'fd00:1::32']);
    for (const [n, web] of [
      [50, old],
      [51, fresh],
    ] as const) {
      await web.listen(`10.0.0.${n}`);
      await assertIngressAnswers(n);
      assert.deepEqual(web.partial()?.closedNetworks, ['front']);
    }
  });
});

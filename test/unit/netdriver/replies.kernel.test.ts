import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { NetworkConfig, SandboxConfig } from '../../../netdriver/base/types.ts';
import { GossipPort } from '../../../proto/gen/swarm/gossip.ts';
import { eventually } from '../../support/eventually.ts';
import {
  attachment,
  endpointConfig,
  ingressNetwork,
  overlayNetwork,
  sandboxConfig,
} from './support/builders.ts';
import { inside, Laboratory, noRoot, type TestHost } from './support/hosts.ts';
import { ask, askUdp, greet, greetUdp, lookUp, SILENCE_MS } from './support/sockets.ts';

const ipv6 = { subnet: 'fd00:1::/64', gateway: 'fd00:1::1' };
const app = overlayNetwork('app', {
  subnets: [{ subnet: '10.0.1.0/24', gateway: '10.0.1.1', vni: 4097, ipv6 }],
});
const closed = overlayNetwork('closed', {
  internal: true,
  subnets: [{ subnet: '10.0.2.0/24', gateway: '10.0.2.1', vni: 4098 }],
});
const enlarged = {
  ...ingressNetwork,
  subnets: [...ingressNetwork.subnets, { subnet: '10.255.0.0/16', gateway: '10.255.0.1' }],
};

describe('replies on published ports', { skip: noRoot }, () => {
  let lab: Laboratory;
  let first: TestHost;
  let second: TestHost;
  let web: string;
  const running: SandboxConfig[] = [];

  /** Starts a TCP and UDP server on the first host, and resolves with its namespace. */
  async function serve(
    name: string,
    ports: { mesh?: number; host?: number },
    ...networks: [NetworkConfig, string][]
  ): Promise<string> {
    const { mesh: publishedPort = 0, host: hostPort } = ports;
    const config = sandboxConfig(name, {
      ports: (['tcp', 'udp'] as const).flatMap((protocol) =>
        hostPort ? [{ protocol, hostIp: '', hostPort, containerPort: 80 }] : [],
      ),
    });
    const meshPorts = [0, 1].map((protocol) =>
      GossipPort.fromPartial({ protocol, publishedPort, targetPort: 80 }),
    );
    const netns = config.containerId.slice(0, 12);
    await first.driver.createSandbox(config);
    first.kernel.setSysctls(netns, { 'net.ipv4.conf.all.rp_filter': '1' });
    for (const [network, address] of networks) {
      const service = { id: name, name, ingressPorts: network.ingress ? meshPorts : [] };
      await first.driver.connect(
        config.containerId,
        endpointConfig(name, network, address, address ? service : undefined),
      );
    }
    await greet(first.kernel, netns, 80, name, '::');
    await greetUdp(first.kernel, netns, 80, name, '::');
    await first.driver.enableService(config.containerId);
    running.push(config);
    return netns;
  }

  /** Asks by TCP and UDP from `source`, behind the hosts' router. Resolves with the address that the server saw. */
  async function seenAs(source: string, host: TestHost, port: number): Promise<string | undefined> {
    const isIpv6 = source.includes(':');
    const to = isIpv6 ? host.ipv6 : host.ip;
    await lab.client.tryApply('', [
      { op: 'add-address', dev: 'lo', address: `${source}/${isIpv6 ? 128 : 32}` },
    ]);
    inside(lab.client, '', 'ip', 'route', 'replace', to, 'dev', 'up0', 'src', source);
    try {
      const answer = await ask(lab.client, '', to, port);
      assert.equal(String(await askUdp(lab.client, '', to, port)), answer);
      return answer.split(' ')[1]?.replace('::ffff:', '');
    } catch (error) {
      throw new Error(`from ${source}: ${error}`);
    }
  }

  function addressesIn(host: TestHost, netns: string): string[] {
    const { addresses, ipv6 } = host.kernel.state(netns);
    return [...addresses, ...ipv6.addresses]
      .filter(({ dev }) => dev !== 'lo')
      .map(({ address }) => address.replace(/\/.*/, ''));
  }

  const neighbourOf = (address: string): string => address.replace(/\w+$/, '200');

  before(async () => {
    lab = new Laboratory(3);
    await lab.start();
    [first, second] = lab.hosts as [TestHost, TestHost];
    lab.client.setSysctls('', {
      'net.ipv4.conf.all.arp_announce': '2',
      'net.ipv6.conf.lo.disable_ipv6': '0',
    });
    for (const { kernel } of lab.hosts) {
      kernel.setSysctls('', {
        'net.ipv4.conf.all.rp_filter': '1',
        'net.ipv4.conf.default.rp_filter': '1',
        'net.ipv4.conf.up0.rp_filter': '1',
      });
      await kernel.apply('', [
        { op: 'set-route', to: '0.0.0.0/0', via: lab.clientIp },
        { op: 'set-route', to: '::/0', via: lab.clientIpv6 },
      ]);
    }
    for (const { driver, index } of [first, second]) {
      await driver.setNodeAttachments([attachment(ingressNetwork, `10.0.0.${index + 1}/24`)]);
    }
    web = await serve(
      'web',
      { mesh: 8080, host: 9080 },
      [ingressNetwork, '10.0.0.10/24'],
      [app, '10.0.1.10/24'],
    );
    await serve('plain', { host: 9081 }, [
      first.driver.localNetworks().find(({ name }) => name === 'bridge')!,
      '',
    ]);
    for (const host of [first, second]) await eventually(() => seenAs(lab.clientIp, host, 8080));
  });
  after(() => lab.remove());

  test('a client in any subnet of the node or the task is answered, and keeps its address', async () => {
    for (const source of [...addressesIn(first, web).map(neighbourOf), '172.17.0.9', '10.0.0.1']) {
      assert.equal(await seenAs(source, first, 8080), source);
      assert.equal(await seenAs(source, second, 8080), source);
      assert.equal(await seenAs(source, first, 9080), source);
    }
  });

  test('a client with the address of the task or the load balancer is answered', async () => {
    for (const source of [
      ...addressesIn(first, web),
      ...addressesIn(first, 'ingress_sbox'),
      '10.0.0.255',
      '10.0.1.255',
    ]) {
      assert.ok(await seenAs(source, first, 8080));
      assert.ok(await seenAs(source, second, 8080));
      assert.ok(await seenAs(source, first, 9080));
    }
  });

  test('a container on the default bridge answers clients in the subnets of bridges', async () => {
    for (const source of ['172.17.0.9', '172.17.0.2', '172.18.0.9'])
      assert.ok(await seenAs(source, first, 9081));
  });

  test('containers still reach the published ports of their host', async () => {
    for (const port of [8080, 9080, 9081]) assert.ok(await ask(first.kernel, web, first.ip, port));
  });

  test('a task on internal networks replies, but has no egress and no forwarded DNS', async () => {
    await greet(lab.client, '', 7000, 'outside', '::');
    await greet(first.kernel, '', 7000, 'host');
    const tasks = [
      [
        8082,
        await serve(
          'mesh',
          { mesh: 8082 },
          [ingressNetwork, '10.0.0.11/24'],
          [closed, '10.0.2.11/24'],
        ),
      ],
      [9082, await serve('direct', { host: 9082 }, [closed, '10.0.2.12/24'])],
    ] as const;
    for (const [port, netns] of tasks) {
      await eventually(() => seenAs(lab.clientIp, first, port));
      for (const source of [lab.clientIp, lab.clientIpv6, '10.0.2.200'])
        assert.equal(await seenAs(source, first, port), source);
      for (const target of [lab.clientIp, lab.clientIpv6, first.ip]) {
        assert.ok(await ask(first.kernel, web, target, 7000));
        await assert.rejects(ask(first.kernel, netns, target, 7000, SILENCE_MS));
      }
      assert.match(await ask(first.kernel, netns, '10.0.2.11', 80), /^mesh /);
      assert.deepEqual((await lookUp(first.kernel, netns, 'outside.example')).data, []);
    }
  });

  test('nodes and tasks of an added ingress subnet work with the old ones, also after a restart', async () => {
    const states = running.map(({ containerId }) => first.driver.sandbox(containerId)!);
    const addresses = ['10.0.0.2/24', '10.0.0.3/24', '10.255.0.4/16'];
    for (const { driver, index } of lab.hosts.toReversed()) {
      await driver.setNodeAttachments([attachment(enlarged, addresses[index - 1]!)]);
      assert.ok(await seenAs(lab.clientIp, second, 8080));
    }
    await serve('late', { mesh: 8083 }, [enlarged, '10.255.0.10/16']);
    const allAnswer = async () => {
      for (const host of lab.hosts) {
        for (const source of [lab.clientIp, lab.clientIpv6, '10.255.9.9']) {
          for (const port of [8080, 8082, 8083])
            assert.equal(await seenAs(source, host, port), source);
        }
      }
    };
    await eventually(allAnswer);
    states.push(first.driver.sandbox(sandboxConfig('late').containerId)!);
    await first.driver.stop();
    first.driver = first.renew();
    await first.driver.start(states);
    await first.driver.joinSwarm(first.identity);
    await eventually(allAnswer);
  });
});

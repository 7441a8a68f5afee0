import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { ipv6For, meshNetwork } from '../../../netdriver/base/dual-stack.ts';
import type { SandboxConfig } from '../../../netdriver/base/types.ts';
import type { Kernel, Netns } from '../../../netdriver/kernel/types.ts';
import type { NetDriver } from '../../../netdriver/net-driver.ts';
import { GossipPort } from '../../../proto/gen/swarm/gossip.ts';
import { eventually } from '../../support/eventually.ts';
import { attachment, endpointConfig, ingressNetwork, sandboxConfig } from './support/builders.ts';
import { Laboratory, noRoot, remains, type TestHost } from './support/hosts.ts';
import {
  ask,
  askManyUdp,
  askUdp,
  greet,
  greetUdp,
  IMPATIENCE_MS,
  pour,
  SILENCE_MS,
  swallow,
} from './support/sockets.ts';

const UDP = 1;

/** What clients and servers of a family use; `of` is the address of who has an IPv4 address on the ingress. */
const families = {
  IPv4: { anywhere: '0.0.0.0', loopback: '127.0.0.1', size: 3000, of: (ip: string) => ip },
  IPv6: {
    anywhere: '::',
    loopback: '::1',
    // No router cuts these into pieces: who sends more hears of it, and sends again.
    size: 1300,
    of: (ip: string) => ipv6For(meshNetwork(ingressNetwork, true), ip) ?? '',
  },
};

for (const [family, { anywhere, loopback, of, size }] of Object.entries(families)) {
  describe(`the routing mesh by ${family}`, { skip: noRoot }, () => {
    const task = sandboxConfig('web.1.task');
    const netns = task.containerId.slice(0, 12);
    const port = (init: Partial<GossipPort>) => GossipPort.fromPartial(init);
    const service = (ports: GossipPort[]) => ({ id: 'svcweb', name: 'web', ingressPorts: ports });
    let lab: Laboratory;
    let clientIp: string;
    const addressOf = (host: TestHost | undefined) =>
      (family === 'IPv6' ? host?.ipv6 : host?.ip) ?? '';

    before(async () => {
      lab = new Laboratory(3);
      clientIp = family === 'IPv6' ? lab.clientIpv6 : lab.clientIp;
      await lab.start();
      for (const { driver, index } of lab.hosts) {
        await driver.setNodeAttachments([attachment(ingressNetwork, `10.0.0.${index + 1}/24`)]);
      }
    });
    after(() => lab.remove());

    async function run(driver: NetDriver, config: SandboxConfig, ip: string, ports: GossipPort[]) {
      await driver.createSandbox(config);
      const endpoint = endpointConfig(config.containerName, ingressNetwork, ip, service(ports));
      await driver.connect(config.containerId, endpoint);
      await driver.enableService(config.containerId);
    }

    test('every node answers, and the task sees the client', async () => {
      const [first] = lab.hosts;
      assert.ok(first);
      await run(first.driver, task, '10.0.0.10/24', [
        port({ publishedPort: 8080, targetPort: 80 }),
        port({ publishedPort: 9090, targetPort: 90, snat: true }),
        port({ publishedPort: 5300, targetPort: 53, protocol: UDP }),
        port({ publishedPort: 5301, targetPort: 54, protocol: UDP }),
        port({ publishedPort: 5302, targetPort: 55, protocol: UDP, snat: true }),
        port({ publishedPort: 5303, targetPort: 5303, protocol: UDP }),
        port({ publishedPort: 7070, targetPort: 7070 }),
        port({ publishedPort: 6060, targetPort: 60 }),
      ]);
      await greet(first.kernel, netns, 80, 'task', anywhere);
      await greet(first.kernel, netns, 90, 'hidden', anywhere);
      await greet(first.kernel, netns, 7070, 'same', anywhere);
      await greetUdp(first.kernel, netns, 53, 'datagram', anywhere);
      for (const host of lab.hosts) {
        await eventually(async () => {
          assert.equal(await ask(lab.client, '', addressOf(host), 8080), `task ${clientIp}`);
        });
        assert.equal(await ask(lab.client, '', addressOf(host), 7070), `same ${clientIp}`);
        const datagram = await askUdp(lab.client, '', addressOf(host), 5300);
        assert.equal(datagram.toString(), `datagram ${clientIp}`);
      }
    });

    test('large transfers fit through the smaller packets of the overlay', async () => {
      const [first] = lab.hosts;
      assert.ok(first);
      const size = 1_000_000;
      await swallow(first.kernel, netns, 60, size, anywhere);
      for (const host of lab.hosts) {
        for (const client of [lab.client, host.kernel]) {
          const text = await pour(client, '', addressOf(host), 6060, size);
          assert.equal(text.length, size);
          assert.ok(text.startsWith(`${size} `), text.slice(0, 20));
        }
      }
    });

    test('a client may use one port of its own for several nodes, and meet one task', async () => {
      const size = 1_000_000;
      const port = 40_000;
      const texts = await Promise.all(
        lab.hosts.map((host) => pour(lab.client, '', addressOf(host), 6060, size, port)),
      );
      assert.deepEqual(
        texts.map(({ length }) => length),
        lab.hosts.map(() => size),
      );
      const addresses = lab.hosts.map(addressOf);
      assert.deepEqual(await askManyUdp(lab.client, '', addresses, 5300), addresses);
    });

    test('datagrams are answered from the address that was asked, wherever the server listens', async () => {
      const [first] = lab.hosts;
      assert.ok(first);
      await greetUdp(first.kernel, netns, 54, 'bound', of('10.0.0.10'));
      await greetUdp(first.kernel, netns, 55, 'hidden', anywhere);
      type Client = [kernel: Kernel, netns: Netns, address: string];
      const answer = async (...[kernel, from, address, port]: [...Client, port: number]) =>
        (await askUdp(kernel, from, address, port, Buffer.alloc(size))).toString();
      for (const host of lab.hosts) {
        const clients: Client[] = [
          [lab.client, '', addressOf(host)],
          ...lab.hosts.map(({ kernel }): Client => [kernel, '', addressOf(host)]),
          [host.kernel, '', loopback],
          [first.kernel, netns, addressOf(host)],
        ];
        for (const client of clients) {
          assert.match(await answer(...client, 5300), /^datagram /);
          assert.match(await answer(...client, 5301), /^bound /);
          assert.equal(await answer(...client, 5302), `hidden ${of(`10.0.0.${host.index + 1}`)}`);
        }
      }
      await assert.rejects(answer(lab.client, '', addressOf(first), 5303), /ECONNREFUSED/);
    });

    test('a port may hide its clients behind the node', async () => {
      for (const host of lab.hosts) {
        const answer = await ask(lab.client, '', addressOf(host), 9090);
        assert.equal(answer, `hidden ${of(`10.0.0.${host.index + 1}`)}`);
      }
    });

    test('a node reaches published ports of itself and of others', async () => {
      for (const host of lab.hosts) {
        for (const address of [loopback, addressOf(host), addressOf(lab.hosts[0])]) {
          assert.match(await ask(host.kernel, '', address, 8080), /^task /);
        }
      }
    });

    test('a container reaches a published port of its own host', async () => {
      assert.match(await ask(lab.hosts[0]!.kernel, netns, addressOf(lab.hosts[0]), 8080), /^task /);
      assert.match(await ask(lab.hosts[0]!.kernel, netns, addressOf(lab.hosts[1]), 8080), /^task /);
    });

    test('on the ingress network nothing but published ports is open', async () => {
      const [first, second] = lab.hosts;
      assert.ok(first && second);
      await greet(first.kernel, netns, 6666, 'secret', anywhere);
      await assert.rejects(
        ask(second.kernel, 'ingress_sbox', of('10.0.0.10'), 6666, SILENCE_MS),
        /did not answer/,
      );
      await assert.rejects(
        ask(second.kernel, 'ingress_sbox', of('10.0.0.10'), 80, SILENCE_MS),
        /did not answer/,
      );
    });

    test('connections are spread over the tasks of a service', async () => {
      const [, second] = lab.hosts;
      assert.ok(second);
      const other = sandboxConfig('web.2.task');
      await run(second.driver, other, '10.0.0.11/24', [
        port({ publishedPort: 8080, targetPort: 80 }),
      ]);
      await greet(second.kernel, other.containerId.slice(0, 12), 80, 'other', anywhere);
      await eventually(async () => {
        const names = new Set<string>();
        for (let i = 0; i < 6; i++) {
          const answer = await ask(lab.client, '', addressOf(lab.hosts[2]), 8080);
          names.add(answer);
        }
        assert.deepEqual([...names].sort(), [`other ${clientIp}`, `task ${clientIp}`]);
      });
      await second.driver.disableService(other.containerId);
      for (let i = 0; i < 4; i++) {
        assert.equal(await ask(lab.client, '', addressOf(second), 8080), `task ${clientIp}`);
      }
      await second.driver.enableService(other.containerId);
    });

    test('tasks of a node that seems dead are asked when there is no other', async () => {
      const [first, second] = lab.hosts;
      assert.ok(first && second);
      const answers = async (...expected: string[]) =>
        eventually(async () => {
          const seen = new Set<string>();
          for (let i = 0; i < 6; i++) {
            seen.add(await ask(lab.client, '', addressOf(second), 8080, IMPATIENCE_MS));
          }
          assert.deepEqual(
            [...seen].sort(),
            expected.map((name) => `${name} ${clientIp}`),
          );
        });
      await answers('other', 'task');
      lab.bus.setAlive(first.identity.nodeId, false);
      await answers('other');
      await second.driver.removeSandbox(sandboxConfig('web.2.task').containerId);
      await answers('task');
      lab.bus.setAlive(first.identity.nodeId, true);
      await answers('task');
    });

    test('a published port is held, and free again afterwards', async () => {
      const [, second] = lab.hosts;
      assert.ok(second);
      assert.throws(() => second.kernel.reservePort('', 'tcp', '', 8080), /EADDRINUSE/);
      await lab.hosts[0]?.driver.removeSandbox(task.containerId);
      await eventually(() => second.kernel.reservePort('', 'tcp', '', 8080).release());
    });

    test('leaving removes everything', async () => {
      for (const host of lab.hosts) {
        await host.driver.leaveSwarm();
        assert.deepEqual(remains(host), { netns: [], links: [], nft: '' });
      }
    });
  });
}

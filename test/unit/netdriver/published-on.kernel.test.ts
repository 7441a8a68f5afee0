import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { hostSideIpv6Of, hostSideOf } from '../../../netdriver/base/host-side.ts';
import { GossipPort } from '../../../proto/gen/swarm/gossip.ts';
import { eventually } from '../../support/eventually.ts';
import { attachment, endpointConfig, ingressNetwork, sandboxConfig } from './support/builders.ts';
import { inside, Laboratory, noRoot, remains, type TestHost } from './support/hosts.ts';
import { ask, askUdp, greet, greetUdp, SILENCE_MS } from './support/sockets.ts';

const UDP = 1;

describe('a port on some addresses of a node alone', { skip: noRoot }, () => {
  const SHARED = '192.168.90.50';
  let lab: Laboratory;
  let first: TestHost;
  let second: TestHost;

  before(async () => {
    lab = new Laboratory(2);
    await lab.start();
    [first, second] = lab.hosts as [TestHost, TestHost];
    for (const { driver, index } of lab.hosts) {
      await driver.setNodeAttachments([attachment(ingressNetwork, `10.0.0.${index + 1}/24`)]);
    }
    await second.kernel.apply('', [{ op: 'add-address', dev: 'up0', address: `${SHARED}/24` }]);
    await run('web', 10, [first.ip, '127.0.0.1', first.ipv6]);
    await run('shop', 11, [SHARED, second.ipv6]);
  });
  after(() => lab.remove());

  /** A service whose task is on the first node. */
  async function run(name: string, host: number, on: string[], at = 80): Promise<void> {
    const task = sandboxConfig(`${name}.1.task`);
    await first.driver.createSandbox(task);
    const port = (more: Partial<GossipPort>) =>
      GossipPort.fromPartial({ publishedPort: at, targetPort: 80, on, ...more });
    const service = {
      id: name,
      name,
      virtualIp: `10.0.0.${host + 100}`,
      ingressPorts: [port({}), port({ protocol: UDP })],
    };
    const address = `10.0.0.${host}/24`;
    const endpoint = endpointConfig(task.containerName, ingressNetwork, address, service);
    await first.driver.connect(task.containerId, endpoint);
    await first.driver.enableService(task.containerId);
    await greet(first.kernel, task.containerId.slice(0, 12), 80, name, '::');
    await greetUdp(first.kernel, task.containerId.slice(0, 12), 80, name, '::');
  }

  const refused = (asked: Promise<unknown>) => assert.rejects(asked, /ECONNREFUSED/);

  test('two services have one port on different addresses, and see their clients', async () => {
    await eventually(async () => {
      assert.equal(await ask(lab.client, '', first.ip, 80), `web ${lab.clientIp}`);
      assert.equal(await ask(lab.client, '', SHARED, 80), `shop ${lab.clientIp}`);
    });
    assert.equal(String(await askUdp(lab.client, '', first.ip, 80)), `web ${lab.clientIp}`);
    assert.equal(String(await askUdp(lab.client, '', SHARED, 80)), `shop ${lab.clientIp}`);
    assert.match(await ask(first.kernel, '', '127.0.0.1', 80), /^web /);
    assert.match(await ask(second.kernel, '', '127.0.0.1', 80), /^web /);
    assert.match(await ask(second.kernel, '', SHARED, 80), /^shop /);
  });

  test('and so on addresses of IPv6', async () => {
    for (const [name, { ipv6 }] of Object.entries({ web: first, shop: second })) {
      const answer = `${name} ${lab.clientIpv6}`;
      await eventually(async () => assert.equal(await ask(lab.client, '', ipv6, 80), answer));
      assert.equal(String(await askUdp(lab.client, '', ipv6, 80)), answer);
    }
    await refused(ask(first.kernel, '', '::1', 80));
    const task = sandboxConfig('web.1.task').containerId.slice(0, 12);
    const web = hostSideIpv6Of(hostSideOf('10.0.0.110'));
    await assert.rejects(ask(first.kernel, task, web, 80, SILENCE_MS), /did not answer/);
  });

  test('other addresses do not answer', async () => {
    await refused(ask(lab.client, '', second.ip, 80));
    await refused(ask(second.kernel, '', second.ip, 80));
    // Nor does the way between the host and the sandbox, for a container that knows it.
    const task = sandboxConfig('web.1.task').containerId.slice(0, 12);
    const shop = hostSideOf('10.0.0.111');
    await eventually(() => {
      const { routes } = first.kernel.state('');
      assert.ok(
        routes.some(({ to }) => to === `${shop}/32`),
        'the host has a way there',
      );
    });
    await assert.rejects(ask(first.kernel, task, shop, 80, SILENCE_MS), /did not answer/);
  });

  test('a port on a loopback address does not answer a neighbour', async (t) => {
    const ip = (words: string) => inside(lab.client, '', 'ip', ...words.split(' '));
    lab.client.setSysctls('', { 'net.ipv4.conf.up0.route_localnet': '1' });
    ip('address del 127.0.0.1/8 dev lo');
    t.after(() => ip('address add 127.0.0.1/8 dev lo'));
    ip(`route add 127.0.0.1 via ${first.ip}`);
    await assert.rejects(ask(lab.client, '', '127.0.0.1', 80, SILENCE_MS), /did not answer/);
    assert.match(await ask(first.kernel, '', '127.0.0.1', 80), /^web /);
  });

  test('an address that moves to another node is answered there', async () => {
    const address = { dev: 'up0', address: `${SHARED}/24` };
    await second.kernel.apply('', [{ op: 'del-address', ...address }]);
    await first.kernel.apply('', [{ op: 'add-address', ...address }]);
    inside(lab.client, '', 'ip', 'neigh', 'flush', 'all');
    await eventually(async () =>
      assert.equal(await ask(lab.client, '', SHARED, 80), `shop ${lab.clientIp}`),
    );
    await eventually(() =>
      assert.throws(() => first.kernel.reservePort('', 'tcp', SHARED, 80), /EADDRINUSE/),
    );
  });

  test('an interface has its ports on all of its addresses, also on those that it gets', async () => {
    await run('admin', 12, ['up1'], 81);
    await refused(ask(first.kernel, '', second.ip, 81));
    const addresses = ['192.168.91.1', '192.168.91.2'];
    await second.kernel.apply('', [{ op: 'add-bridge', name: 'up1' }]);
    for (const address of addresses) {
      const op = { op: 'add-address', dev: 'up1', address: `${address}/24` } as const;
      await second.kernel.apply('', [op]);
      await eventually(async () => {
        assert.match(await ask(second.kernel, '', address, 81), /^admin /);
      });
    }
    await refused(ask(second.kernel, '', second.ip, 81));
    await second.kernel.deleteLinks('', ['up1']);
    await run('both', 14, ['up0'], 83);
    await eventually(async () =>
      assert.match(await ask(lab.client, '', second.ipv6, 83), /^both /),
    );
    await first.driver.removeSandbox(sandboxConfig('both.1.task').containerId);
  });

  test('a port is released on an address that moves to another interface', async () => {
    const ip = '192.168.92.1';
    const address = `${ip}/24`;
    const bind = () => second.kernel.reservePort('', 'tcp', ip, 81).release();
    await second.kernel.apply('', [
      { op: 'add-bridge', name: 'up1' },
      { op: 'add-bridge', name: 'up2' },
      { op: 'add-address', dev: 'up1', address },
    ]);
    await eventually(() => assert.throws(bind, /EADDRINUSE/));
    await second.kernel.deleteLinks('', ['up1']);
    await second.kernel.apply('', [{ op: 'add-address', dev: 'up2', address }]);
    await eventually(bind);
    await eventually(() => refused(ask(second.kernel, '', ip, 81)));
    await second.kernel.deleteLinks('', ['up2']);
  });

  test('tasks have ports of their own node on some addresses', async () => {
    const port = { protocol: 'tcp', containerPort: 80, hostPort: 82, ifPresent: true } as const;
    const ports = ['up0', '192.168.90.77'].map((hostIp) => ({ ...port, hostIp }));
    const task = sandboxConfig('agent.1.task', { ports });
    await second.driver.createSandbox(task);
    await second.driver.connect(
      task.containerId,
      endpointConfig('agent', ingressNetwork, '10.0.0.13/24'),
    );
    await greet(second.kernel, task.containerId.slice(0, 12), 80, 'agent', '::');
    assert.match(await ask(lab.client, '', second.ip, 82), /^agent /);
    assert.match(await ask(lab.client, '', second.ipv6, 82), /^agent /);
    await refused(ask(second.kernel, '', '127.0.0.1', 82));
    assert.throws(() => second.kernel.reservePort('', 'tcp', second.ip, 82), /EADDRINUSE/);
    await second.driver.removeSandbox(task.containerId);
  });

  test('a daemon that starts again leaves them as they are', async () => {
    const state = ['web.1.task', 'shop.1.task', 'admin.1.task'].map((name) => {
      const found = first.driver.sandbox(sandboxConfig(name).containerId);
      assert.ok(found);
      return found;
    });
    await first.driver.stop();
    assert.equal(await ask(lab.client, '', first.ip, 80), `web ${lab.clientIp}`);
    first.driver = first.renew();
    await first.driver.start(state);
    assert.equal(await ask(lab.client, '', first.ip, 80), `web ${lab.clientIp}`);
    assert.equal(await ask(lab.client, '', SHARED, 80), `shop ${lab.clientIp}`);
    assert.equal(await ask(lab.client, '', first.ipv6, 80), `web ${lab.clientIpv6}`);
    await first.driver.joinSwarm(first.identity);
    assert.equal(await ask(lab.client, '', first.ip, 80), `web ${lab.clientIp}`);
  });

  test('a route that somebody deletes is put back', async () => {
    inside(second.kernel, '', 'ip', 'route', 'flush', 'root', '240.0.0.0/4');
    await eventually(async () =>
      assert.match(await ask(second.kernel, '', '127.0.0.1', 80), /^web /),
    );
  });

  test('leaving removes everything', async () => {
    for (const name of ['web.1.task', 'shop.1.task', 'admin.1.task']) {
      await first.driver.removeSandbox(sandboxConfig(name).containerId);
    }
    for (const host of lab.hosts) {
      await host.driver.leaveSwarm();
      assert.deepEqual(remains(host), { netns: [], links: [], nft: '' });
      assert.doesNotMatch(inside(host.kernel, '', 'ip', 'route'), /via/);
      assert.doesNotMatch(inside(host.kernel, '', 'ip', '-6', 'route'), /via/);
    }
  });
});

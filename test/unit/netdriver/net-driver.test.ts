import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { deferred } from '../../../common/async/deferred.ts';
import { isSwarmError } from '../../../common/base/errors.ts';
import { LOCAL_TABLE } from '../../../netdriver/kernel/types.ts';
import { NetDriver } from '../../../netdriver/net-driver.ts';
import { clientRoutesIn } from '../../../netdriver/sandbox/client-routes.ts';
import { EndpointRecord } from '../../../proto/gen/swarm/gossip.ts';
import { settle } from '../../support/virtual-clock.ts';
import {
  attachment,
  endpointConfig,
  ingressNetwork,
  overlayNetwork,
  sandboxConfig,
} from './support/builders.ts';
import { FakeNode, snapshot } from './support/fake-node.ts';
import { back, runTask, useFakeNodes, web } from './support/fake-tasks.ts';
import { GossipBus } from './support/gossip-bus.ts';
import { testGrant, testNodeId } from './support/granted-driver.ts';

/** Long enough for each node to have come to terms with what the others said. */
async function pass(...nodes: readonly FakeNode[]): Promise<void> {
  for (const { clock } of nodes) await clock.advance(200);
}

describe('the driver of a node', () => {
  const newNode = useFakeNodes();
  const attachments = [attachment(ingressNetwork, '10.0.0.2/24'), attachment(back, '10.0.1.9/24')];

  test('an unready task is announced as draining, for older nodes, and not on ingress', async (t) => {
    const bus = new GossipBus();
    const gossip = bus.node();
    t.mock.method(bus, 'node', () => gossip);
    const node = await newNode(1, bus);
    await node.driver.setNodeAttachments(attachments);
    const { containerId, ...config } = sandboxConfig('web.1.task');
    await node.driver.createSandbox({ containerId, ...config });
    await node.driver.connect(containerId, endpointConfig('a', ingressNetwork, '10.0.0.5/24', web));
    await node.driver.connect(containerId, endpointConfig('b', back, '10.0.1.3/24', web));
    const announced = ({ id }: { id: string }) =>
      gossip
        .rows(id, 'endpoints')
        .map(({ value }) => EndpointRecord.decode(value))
        .filter((record) => record.containerId === containerId)
        .map(({ unready, serviceDisabled }) => [unready, serviceDisabled]);
    assert.deepEqual([announced(back), announced(ingressNetwork)], [[[true, true]], []]);
    await node.driver.enableService(containerId);
    assert.deepEqual(announced(back), [[false, false]]);
    assert.deepEqual(announced(ingressNetwork), [[false, false]]);
    // So is a routed-only canary task.
    node.driver.setCanary(containerId, { id: 'c', isRoutedOnly: true });
    assert.deepEqual(announced(back), [[false, true]]);
  });

  test("only a routed service's first listening task is expedited in gossip", async (t) => {
    const bus = new GossipBus();
    const gossip = bus.node();
    t.mock.method(bus, 'node', () => gossip);
    const { mock } = t.mock.method(gossip, 'expedite');
    const node = await newNode(1, bus);
    await node.driver.setNodeAttachments(attachments);
    const routed = { ...web, routedPorts: [{ targetPort: 81, dialPort: 81 }] };
    const counts: number[] = [];
    for (const slot of [5, 6]) {
      const config = sandboxConfig(`web.${slot}.task`);
      await node.driver.createSandbox(config);
      await node.driver.connect(
        config.containerId,
        endpointConfig(`${slot}`, ingressNetwork, `10.0.0.${slot}/24`, routed),
      );
      for (const starting of [true, false]) {
        await node.driver.enableService(config.containerId, { starting });
        await pass(node);
        counts.push(mock.callCount());
      }
    }
    assert.deepEqual(counts, [0, 1, 1, 1]);
  });

  test('there is none that should balance with IPVS where the kernel has none', (t) => {
    const refused = /^SwarmError: the IPVS load balancer is configured, but the kernel lacks IPVS/;
    const node = new FakeNode();
    t.after(() => node.remove());
    assert.throws(() => node.renew({ balancer: 'ipvs' }), refused);
  });

  test('an endpoint is announced with a grant that was renewed before its wiring', async () => {
    const bus = new GossipBus();
    const [node, other] = [await newNode(1, bus), await newNode(2, bus)];
    const { driver } = node;
    const start = async (on: FakeNode, name: string, address: string) => {
      const config = sandboxConfig(name);
      await on.driver.createSandbox(config);
      // As after an upgrade from a release without grants, or with one whose key has expired.
      const endpoint = { ...endpointConfig(name, back, address), taskId: name, grant: '' };
      await NetDriver.prototype.connect.call(on.driver, config.containerId, endpoint);
    };
    const grantFor = (taskId: string, address: string) =>
      testGrant(testNodeId(1), back.id, address, { taskId }).toString('base64');
    await other.driver.setNodeAttachments([attachment(back, '10.0.1.8/24')]);
    await start(other, 'observer', '10.0.1.20/24');
    await driver.setNodeAttachments([attachment(back, '10.0.1.9/24')]);

    const grant = grantFor('late', '10.0.1.3/24');
    driver.renewGrant('late', back.id, grant);
    driver.readGrantsFrom((taskId) => (taskId === 'late' ? grant : ''));
    await start(node, 'late', '10.0.1.3/24');
    await pass(node, other, node, other);
    const seen = other.driver.inspect(back.id)?.services.flatMap(({ tasks }) => tasks) ?? [];
    assert.ok(
      seen.some(({ endpointIp }) => endpointIp === '10.0.1.3'),
      JSON.stringify(seen),
    );
  });

  test('whatever fails, nothing stays of what had been done', async () => {
    const node = await newNode();
    await node.driver.setNodeAttachments(attachments);
    await settle();
    const before = snapshot(node.kernel);
    let attempts = 0;
    for (; ; attempts++) {
      node.kernel.failAt = attempts;
      try {
        await runTask(node);
        await settle();
        if (node.kernel.failAt === undefined) throw new Error('failed where nobody waits for it');
        node.kernel.failAt = undefined;
        break;
      } catch (error) {
        node.kernel.failAt = undefined;
        assert.match(String(error), /told to fail|failed where nobody waits/, String(attempts));
        await node.driver.removeSandbox(sandboxConfig('web.1.task').containerId);
        await settle();
        assert.equal(snapshot(node.kernel), before, `after failure ${attempts}: ${error}`);
      }
    }
    assert.ok(attempts > 30, `only ${attempts} calls could fail`);
    await node.driver.removeSandbox(sandboxConfig('web.1.task').containerId);
    await settle();
    assert.equal(snapshot(node.kernel), before);
  });

  test('a failed connect leaves the sandbox as it was', async () => {
    const node = await newNode();
    const config = sandboxConfig('tool');
    await node.driver.createSandbox(config);
    const before = snapshot(node.kernel);
    const connect = () =>
      node.driver.connect(config.containerId, endpointConfig('t', back, '10.0.1.3/24'));
    for (let failAt = 0; ; failAt++) {
      node.kernel.failAt = failAt;
      const failed = await connect().then(
        () => false,
        () => true,
      );
      node.kernel.failAt = undefined;
      if (!failed) break;
      await settle();
      assert.equal(snapshot(node.kernel), before, `after failure ${failAt}`);
      assert.deepEqual(node.driver.sandbox(config.containerId)?.endpoints, []);
      assert.deepEqual(node.driver.swarmNetworks(), []);
    }
  });

  test('leaving the swarm removes overlays and ingress, with containers still attached', async () => {
    const unused = await newNode();
    await unused.driver.leaveSwarm();
    const before = snapshot(unused.kernel);
    const node = await newNode();
    await node.driver.setNodeAttachments(attachments);
    const id = await runTask(node);
    await node.driver.leaveSwarm();
    assert.deepEqual(node.driver.swarmNetworks(), []);
    assert.deepEqual(node.driver.sandbox(id)?.endpoints, []);
    await node.driver.removeSandbox(id);
    assert.equal(snapshot(node.kernel), before);
  });

  test('a restart after leaving the swarm does not adopt the endpoints that were removed', async () => {
    const node = await newNode();
    const { containerId } = sandboxConfig('tool');
    await node.driver.createSandbox(sandboxConfig('tool'));
    await node.driver.connect(containerId, endpointConfig('t', back, '10.0.1.7/24'));
    const stored = node.driver.sandbox(containerId);
    assert.ok(stored);
    await node.driver.leaveSwarm();
    await node.driver.stop();
    await node.renew().start([stored]);
    assert.deepEqual(node.driver.sandbox(containerId)?.endpoints, []);
    assert.deepEqual(node.driver.swarmNetworks(), []);
  });

  test('a network that is attached before its balancer has an address gets it later', async () => {
    const node = await newNode();
    await runTask(node);
    assert.ok(!node.kernel.netnsNames().some((name) => name.startsWith('lb_')));
    await node.driver.setNodeAttachments(attachments);
    await settle();
    const balancer = `lb_${back.id.slice(0, 9)}`;
    const { addresses, routes } = node.kernel.state(balancer);
    assert.deepEqual(addresses, [{ dev: 'eth0', address: '10.0.1.9/24' }]);
    const virtual = routes.filter(({ table }) => table === LOCAL_TABLE);
    assert.deepEqual(virtual, [
      { to: '10.0.1.2/32', via: undefined, dev: 'eth0', table: LOCAL_TABLE },
    ]);
    await node.driver.setNodeAttachments(attachments.slice(0, 1));
    assert.ok(!node.kernel.netnsNames().includes(balancer));
  });

  test('no container gets an address that is reserved', async () => {
    const node = await newNode(1, new GossipBus());
    const network = await node.driver.createLocalNetwork({
      name: 'lan',
      driver: 'bridge',
      subnets: [{ subnet: '10.5.0.0/24', reserved: { printer: '10.5.0.2', door: '10.5.0.4' } }],
      internal: false,
      attachable: false,
      options: {},
      labels: {},
    });
    const addressOf = async (name: string, wanted = '') => {
      const { containerId } = sandboxConfig(name);
      await node.driver.createSandbox(sandboxConfig(name));
      const config = endpointConfig(name, network, wanted);
      return (await node.driver.connect(containerId, config)).addresses;
    };
    assert.deepEqual(await addressOf('one'), ['10.5.0.3/24']);
    assert.deepEqual(await addressOf('two'), ['10.5.0.5/24']);
    await assert.rejects(addressOf('three', '10.5.0.2'), /Address already in use: 10\.5\.0\.2/);
  });

  test('a network takes its settings from another, which stays as long', async () => {
    const node = await newNode(1, new GossipBus());
    const lan = {
      ...{ name: 'lan', driver: 'bridge' as const, subnets: [], options: {}, labels: {} },
      ...{ internal: false, attachable: false },
    };
    const subnets = [{ subnet: '10.6.0.0/24' }];
    const only = { ...lan, name: 'settings', driver: 'null' as const, subnets, configOnly: true };
    const { id } = await node.driver.createLocalNetwork({ ...only, labels: { a: 'b' } });
    const create = (more: object) =>
      node.driver.createLocalNetwork({ ...lan, configFrom: 'settings', ...more });
    await assert.rejects(create({ configFrom: 'none' }), /"none" does not exist/);
    await assert.rejects(create({ options: { a: 'b' } }), /driver options are not supported/);
    await assert.rejects(create({ subnets }), /user specified configurations are not supported/);
    const made = await create({});
    assert.deepEqual(made.subnets, [{ subnet: '10.6.0.0/24', gateway: '10.6.0.1' }]);
    assert.deepEqual(made.labels, { a: 'b' });
    await assert.rejects(node.driver.removeLocalNetwork(id), /"settings" is in use/);
    await node.driver.removeLocalNetwork(made.id);
    await node.driver.removeLocalNetwork(id);
  });

  test('a bridge has one subnet', async () => {
    const node = await newNode(1, new GossipBus());
    const subnets = ['10.7.0.0/24', '10.8.0.0/24'].map((subnet) => ({ subnet }));
    const spec = { name: 'lan', driver: 'bridge' as const, internal: false, attachable: false };
    const created = node.driver.createLocalNetwork({ ...spec, subnets, options: {}, labels: {} });
    await assert.rejects(created, /doesn't support multiple subnets/);
  });

  test('a restarted driver keeps what the kernel has until the others have spoken', async () => {
    const bus = new GossipBus();
    const [node, other] = [await newNode(1, bus), await newNode(2, bus)];
    await node.driver.setNodeAttachments(attachments);
    const id = await runTask(node);
    await other.driver.createSandbox(sandboxConfig('tool'));
    await other.driver.connect(
      sandboxConfig('tool').containerId,
      endpointConfig('t', back, '10.0.1.7/24'),
    );
    await pass(node, other);
    const state = node.driver.sandbox(id);
    assert.ok(state);
    const before = snapshot(node.kernel);
    await node.driver.stop();
    await node.renew().start([state]);
    await pass(node, other);
    assert.equal(snapshot(node.kernel), before);
    const overlay = `1-${back.id.slice(0, 10)}`;
    assert.equal(node.kernel.peerEntries(overlay, 'vxlan0').neighbours.length, 1);
    // Entering anew, as after the daemon's start, and once more while it runs.
    for (let i = 0; i < 2; i++) {
      bus.deafen();
      await node.driver.joinSwarm(node.identity);
      await pass(node, other);
      assert.equal(snapshot(node.kernel), before);
      assert.equal(node.kernel.peerEntries(overlay, 'vxlan0').neighbours.length, 1);
      bus.hear();
      await pass(node, other);
      assert.equal(snapshot(node.kernel), before);
      assert.deepEqual(node.driver.sandbox(id), state);
    }
    await other.driver.removeSandbox(sandboxConfig('tool').containerId);
    await pass(node, other);
    assert.equal(node.kernel.peerEntries(overlay, 'vxlan0').neighbours.length, 0);
  });

  test('a restarted driver adds the return routes that it learns during its first exchange', async () => {
    const bus = new GossipBus();
    const [node, other] = [await newNode(1, bus), await newNode(2, bus)];
    await node.driver.setNodeAttachments(attachments);
    const state = node.driver.sandbox(await runTask(node));
    assert.ok(state, 'no sandbox');
    await node.driver.stop();
    await node.renew().start([state]);
    const exchange = deferred<void>();
    bus.heard = exchange.promise;
    await node.driver.joinSwarm(node.identity);
    await pass(node, other);
    const routes = () =>
      clientRoutesIn(node.kernel.state(state.config.containerId.slice(0, 12)).rules).size;
    const before = routes();
    await other.driver.setNodeAttachments([attachment(ingressNetwork, '10.0.0.8/24')]);
    await pass(node, other);
    exchange.resolve();
    await pass(node, other);
    assert.equal(routes(), before + 1);
  });

  test('a container is found by its new name, by others too, and after a restart', async () => {
    const bus = new GossipBus();
    const node = await newNode(1, bus);
    const { containerId } = sandboxConfig('old');
    await node.driver.createSandbox(sandboxConfig('old'));
    await node.driver.connect(containerId, endpointConfig('t', back, '10.0.1.7/24'));
    const told = () =>
      bus.rows(back.id, 'endpoints').map(({ value }) => EndpointRecord.decode(value).name);
    assert.deepEqual(told(), ['old']);
    node.driver.rename(containerId, 'new');
    assert.deepEqual(told(), ['new']);
    const state = node.driver.sandbox(containerId);
    assert.deepEqual(state?.info.endpoints[0]?.dnsNames[0], 'new');
    await node.driver.stop();
    await node.renew().start([state]);
    assert.deepEqual(node.driver.sandbox(containerId)?.info, state.info);
  });

  test('a silent node is still talked to, until it has left or another has its address', async () => {
    const bus = new GossipBus();
    const [node, other, third] = [
      await newNode(1, bus),
      await newNode(2, bus),
      await newNode(3, bus),
    ];
    await runTask(node);
    await other.driver.setNodeAttachments([attachment(ingressNetwork, '10.0.0.8/24')]);
    const run = async ({ driver }: FakeNode, name: string, address: string) => {
      await driver.createSandbox(sandboxConfig(name));
      const endpoint = endpointConfig(name, back, address);
      await driver.connect(sandboxConfig(name).containerId, endpoint);
    };
    await run(other, 'tool', '10.0.1.7/24');
    await run(other, 'tool2', '10.0.1.8/24');
    await pass(node, other, third);
    const vteps = () =>
      node.kernel
        .peerEntries(`1-${back.id.slice(0, 10)}`, 'vxlan0')
        .fdb.map(({ mac, vtep }) => `${mac.slice(-2)} ${vtep}`)
        .sort();
    const task = sandboxConfig('web.1.task').containerId.slice(0, 12);
    const routes = () => clientRoutesIn(node.kernel.state(task).rules).size;
    assert.deepEqual(vteps(), ['07 192.168.1.2', '08 192.168.1.2']);
    assert.equal(routes(), 1);
    bus.setAlive(other.identity.nodeId, false);
    await pass(node, other, third);
    assert.deepEqual(vteps(), ['07 192.168.1.2', '08 192.168.1.2']);
    assert.equal(routes(), 1);
    await run(third, 'tool3', '10.0.1.8/24');
    await pass(node, other, third);
    assert.deepEqual(vteps(), ['07 192.168.1.2', '08 192.168.1.3']);
    bus.setAlive(other.identity.nodeId, true);
    await other.driver.leaveSwarm();
    await pass(node, other, third);
    assert.deepEqual(vteps(), ['08 192.168.1.3']);
    assert.equal(routes(), 0);
  });

  test('a device with the same VNI that somebody left behind gives way', async () => {
    const node = await newNode();
    await node.kernel.createNetns('1-oldoldoldo');
    await node.kernel.apply('', [
      { op: 'add-vxlan', name: 'vxlan0', netns: '1-oldoldoldo', vni: 4097, port: 4789, mtu: 1450 },
    ]);
    const config = sandboxConfig('tool');
    await node.driver.createSandbox(config);
    await node.driver.connect(config.containerId, endpointConfig('t', back, '10.0.1.3/24'));
    assert.deepEqual(node.kernel.links('1-oldoldoldo'), []);
  });

  test('what cannot be wired is refused in words', async (t) => {
    const node = new FakeNode();
    t.after(() => node.remove());
    await node.driver.start([]);
    const config = sandboxConfig('tool');
    await node.driver.createSandbox(config);
    const connect = (network = back, address = '10.0.1.3/24') =>
      node.driver.connect(config.containerId, endpointConfig('t', network, address));
    await assert.rejects(connect(), /requires a swarm, and this node is not part of one/);
    await node.driver.joinSwarm(node.identity);
    await assert.rejects(connect(back, '10.7.7.7/24'), /is not in any subnet of network back/);
    await assert.rejects(connect(back, ''), /the address "" is not in any subnet/);
    const secret = overlayNetwork('secret', { options: { encrypted: '' } });
    await assert.rejects(
      connect(secret),
      /network secret is encrypted, but this node's kernel does not support IPsec/,
    );
    await assert.rejects(node.driver.createSandbox(config), (error) =>
      isSwarmError(error, 'SWM_CONFLICT'),
    );
    await assert.rejects(node.driver.disconnect(config.containerId, back.id), (error) =>
      isSwarmError(error, 'SWM_NOT_FOUND'),
    );
    await assert.rejects(node.driver.enableService('nobody'), /nobody has no network sandbox/);
    await node.driver.removeSandbox('nobody');
  });

  test('a container in the host’s namespace has no devices and no namespace', async () => {
    const node = await newNode();
    const host = node.driver.localNetworks().find((network) => network.name === 'host');
    assert.ok(host);
    const config = sandboxConfig('onhost', { mode: 'host' });
    const before = snapshot(node.kernel);
    assert.equal((await node.driver.createSandbox(config)).netnsPath, '');
    const info = await node.driver.connect(config.containerId, endpointConfig('h', host));
    assert.deepEqual([info.ifname, info.addresses], ['', []]);
    await assert.rejects(
      node.driver.connect(config.containerId, endpointConfig('x', back, '10.0.1.3/24')),
      /sharing network namespace/,
    );
    assert.equal(snapshot(node.kernel), before);
    await node.driver.removeSandbox(config.containerId);
  });
});

import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import type { Random } from '../../../../common/base/random.ts';
import { HOST, type LinkOp } from '../../../../netdriver/kernel/types.ts';
import { GossipPort } from '../../../../proto/gen/swarm/gossip.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { settle } from '../../../support/virtual-clock.ts';
import {
  attachment,
  endpointConfig,
  ingressNetwork,
  overlayNetwork,
  sandboxConfig,
} from '../support/builders.ts';
import type { FakeKernel } from '../support/fake-kernel.ts';
import { FakeNode } from '../support/fake-node.ts';
import { useFakeResolver } from '../support/fake-tasks.ts';
import { GossipBus } from '../support/gossip-bus.ts';

const back = overlayNetwork('back', {
  subnets: [
    { subnet: '10.0.1.0/24', gateway: '10.0.1.1', vni: 4097 },
    { subnet: '10.0.2.0/24', gateway: '10.0.2.1', vni: 4098 },
  ],
});

describe('what others change in the kernel', () => {
  useFakeResolver();
  const nodes: FakeNode[] = [];
  after(() => {
    for (const node of nodes) node.remove();
  });

  /** Two nodes with a task each on two overlays, and a container on a bridge on the first. */
  async function start(configuresNetwork = false): Promise<FakeNode> {
    const bus = new GossipBus();
    const [first, second] = [new FakeNode(1, bus), new FakeNode(2, bus)];
    nodes.push(first, second);
    for (const [index, node] of [first, second].entries()) {
      await node.start();
      await node.driver.setNodeAttachments([
        attachment(ingressNetwork, `10.0.0.${2 + index}/24`),
        attachment(back, `10.0.1.${8 + index}/24`),
      ]);
      const { containerId } = await addTask(node, index, configuresNetwork);
      await node.driver.enableService(containerId);
    }
    const local = first.driver.localNetworks().find(({ name }) => name === 'bridge');
    assert.ok(local);
    const alone = sandboxConfig('alone', { configuresNetwork });
    await first.driver.createSandbox(alone);
    await first.driver.connect(alone.containerId, endpointConfig('alone', local));
    await first.clock.advance(2_000);
    return first;
  }

  test('is repaired, whatever it was', async () => {
    const node = await start();
    const before = everything(node.kernel);
    const random = seededRandom(11);
    for (let round = 0; round < 60; round++) {
      const done = Array.from({ length: 1 + (round % 3) }, () => damage(node.kernel, random));
      await twoSeconds(node);
      assertSame(everything(node.kernel), before, `${round}: ${done.join('; ')}`);
    }
  });

  test('costs one dump of the host, whatever the number of bridges', async (t) => {
    const node = await start();
    const dumps = (['state', 'links', 'routes'] as const).map((name) =>
      t.mock.method(node.kernel, name),
    );
    await node.kernel.apply(HOST, [{ op: 'add-bridge', name: 'theirs' }]);
    await twoSeconds(node);
    const ofHost = dumps.flatMap(({ mock }) =>
      mock.calls.filter((call) => call.arguments[0] === HOST),
    );
    assert.equal(ofHost.length, 1);
  });

  test('is looked for in a container from its start, and not while it is wired', async (t) => {
    const node = await start();
    const config = sandboxConfig('late');
    const netns = config.containerId.slice(0, 12);
    const changes = t.mock.method(node.kernel, 'deviceChanges');
    const isWatched = () => changes.mock.calls.at(-1)?.arguments[0].includes(netns);
    await node.driver.createSandbox(config, { isPending: true });
    await twoSeconds(node);
    assert.equal(isWatched(), false);
    node.driver.activate(config.containerId);
    await twoSeconds(node);
    assert.equal(isWatched(), true);
  });

  test('is repaired by the next daemon, when this one is away', async () => {
    const node = await start();
    const before = everything(node.kernel);
    const random = seededRandom(5);
    for (let round = 0; round < 6; round++) {
      const names = ['web.0', 'alone'].map((name) => sandboxConfig(name).containerId);
      const running = names.flatMap((id) => node.driver.sandbox(id) ?? []);
      await node.driver.stop();
      const done = [1, 2, 3].map(() => damage(node.kernel, random)).join('; ');
      await node.renew().start(running);
      await node.driver.joinSwarm(node.identity);
      await twoSeconds(node);
      assertSame(everything(node.kernel), before, `${round}: ${done}`);
    }
  });

  test('is left alone in a container that may change it, but for devices that are gone', async () => {
    const node = await start(true);
    const netns = sandboxConfig('alone').containerId.slice(0, 12);
    const before = everything(node.kernel);
    await node.kernel.apply(netns, [{ op: 'del-route', to: '0.0.0.0/0' }]);
    const task = sandboxConfig('web.0').containerId.slice(0, 12);
    await node.kernel.removeNftTable(task, 'ip swarm');
    node.kernel.firewallChanged.push(task);
    await node.clock.advance(120_000);
    assert.deepEqual(node.kernel.nftTables(task), []);
    assert.deepEqual(
      node.kernel.state(netns).routes.map(({ to }) => to),
      ['172.17.0.0/16'],
    );
    await node.kernel.deleteLinks(netns, ['eth0']);
    await node.clock.advance(2_000);
    assertSame(everything(node.kernel), before, 'a device');
  });

  test('is not mistaken for the devices of a container that is just leaving', async (t) => {
    const node = await start();
    const { driver, kernel } = node;
    const deleteLinks = kernel.deleteLinks.bind(kernel);
    // The kernel answers long after a device is out of sight.
    t.mock.method(kernel, 'deleteLinks', async (netns: string, names: string[]) => {
      await deleteLinks(netns, names);
      await twoSeconds(node);
    });
    const local = driver.localNetworks().find(({ name }) => name === 'bridge');
    await driver.disconnect(sandboxConfig('alone').containerId, local?.id ?? '');
    for (const { id } of [back, ingressNetwork]) {
      await driver.disconnect(sandboxConfig('web.0').containerId, id);
    }
    await twoSeconds(node);
    assert.deepEqual(node.repairs, []);
  });

  test('nor for those of one whose namespace outlives it', async (t) => {
    const node = await start();
    t.mock.method(node.kernel, 'removeNetns', () => {});
    await node.driver.removeSandbox(sandboxConfig('web.0').containerId);
    await twoSeconds(node);
    assert.deepEqual(node.repairs, []);
  });
});

/** In steps: what is repaired takes many turns of the event loop, and no time of this clock. */
async function twoSeconds({ clock }: FakeNode): Promise<void> {
  for (let i = 0; i < 20; i++) await clock.advance(100);
}

async function addTask(node: FakeNode, index: number, configuresNetwork: boolean) {
  const config = sandboxConfig(`web.${index}`, { configuresNetwork });
  const ingressPorts = [GossipPort.fromPartial({ publishedPort: 80, targetPort: 8080 })];
  const service = { id: 'web', name: 'web', virtualIp: '', ingressPorts };
  await node.driver.createSandbox(config);
  for (const [network, address, virtualIp] of [
    [ingressNetwork, `10.0.0.${20 + index}/24`, ''],
    [back, `10.0.${1 + index}.20/24`, '10.0.1.2'],
  ] as const) {
    const endpoint = endpointConfig(`web ${index}`, network, address, { ...service, virtualIp });
    await node.driver.connect(config.containerId, endpoint);
  }
  await settle();
  return config;
}

/** Does what a person could do with ip, bridge and sysctl, and says what. */
function damage(kernel: FakeKernel, random: Random): string {
  const pick = <T>(list: readonly T[]): T | undefined =>
    list[Math.floor(random.float() * list.length)];
  for (;;) {
    const [netns, ns] = pick([...kernel.namespaces]) ?? ['', undefined];
    assert.ok(ns);
    const links = [...ns.links.keys()];
    const name = pick(links) ?? '';
    const kind = Math.floor(random.float() * 12);
    const ops = (): LinkOp[] => {
      const [address, route, rule] = [pick(ns.addresses), pick(ns.routes), pick(ns.rules)];
      const [neighbour, entry] = [pick([...ns.neighbours]), pick([...ns.fdb])];
      const [dev = '', key = ''] = (kind < 6 ? neighbour : entry)?.[0].split(' ') ?? [];
      if (kind === 0 && name) return [{ op: 'set-link', name, up: false }];
      if (kind === 1 && ns.links.get(name)?.mac)
        return [{ op: 'set-link', name, mac: '02:00:00:00:00:01' }];
      if (kind === 2 && address) return [{ op: 'del-address', ...address }];
      if (kind === 3 && route) return [{ op: 'del-route', to: route.to, table: route.table }];
      if (kind === 4 && rule) return [{ op: 'del-rule', ...rule }];
      if (kind === 5 && neighbour) return [{ op: 'del-neighbour', dev, ip: key }];
      if (kind === 6 && entry) return [{ op: 'del-fdb', dev, mac: key, vtep: '' }];
      if (kind === 7 && entry) return [{ op: 'set-fdb', dev, mac: key, vtep: '192.0.2.1' }];
      return [];
    };
    const chosen = ops();
    if (chosen.length > 0) {
      void kernel.apply(netns, chosen);
      return `${netns}: ${JSON.stringify(chosen)}`;
    }
    if (kind === 8 && name) {
      void kernel.deleteLinks(netns, [name]);
      return `${netns}: delete ${name}`;
    }
    if (kind === 10 && /^(1-|lb_|ingress)/.test(netns)) {
      kernel.removeNetns(netns);
      return `${netns}: deleted`;
    }
    const link = ns.links.get(name);
    if (kind === 11 && link) {
      link.badSettings = ['arp off'];
      void kernel.apply(netns, [{ op: 'set-link', name }]);
      return `${netns}: ${name} with arp off`;
    }
    const setting = pick([...ns.sysctls.keys()].filter((key) => key.endsWith('ip_forward')));
    if (kind === 9 && setting) {
      kernel.setSysctls(netns, { [setting]: '0' });
      return `${netns}: ${setting}=0`;
    }
  }
}

function assertSame(now: ReadonlySet<string>, before: ReadonlySet<string>, done: string): void {
  const wrong = [...now].filter((line) => !before.has(line));
  const missing = [...before].filter((line) => !now.has(line));
  assert.deepEqual({ missing, wrong }, { missing: [], wrong: [] }, done);
}

/** All namespaces, a line for each thing. */
function everything(kernel: FakeKernel): ReadonlySet<string> {
  const lines = [...kernel.namespaces].flatMap(([netns, ns]) => {
    const line = (value: unknown) => `${netns} ${JSON.stringify(value)}`;
    return [
      ...[...ns.links].map(([name, { peer: _, ...link }]) => line([name, link])),
      ...[...ns.addresses, ...ns.routes, ...ns.rules].map(line),
      ...[...ns.neighbours, ...ns.fdb, ...ns.sysctls].map(line),
    ];
  });
  return new Set(lines);
}

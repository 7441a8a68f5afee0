import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Random, randomInt } from '../../../common/base/random.ts';
import { overlayMtu } from '../../../common/cluster/overlay-mtu.ts';
import { readGrant } from '../../../common/system/crypto/grants.ts';
import { ipvsServices, keyOf } from '../../../netdriver/balancer/ipvs.ts';
import { START_SLOTS_MAX } from '../../../netdriver/balancer/nftables.ts';
import { ipv6PlanOf, planBalancer } from '../../../netdriver/balancer/plan.ts';
import { type BalancerPlan, isRelayed } from '../../../netdriver/balancer/types.ts';
import { ipv6For } from '../../../netdriver/base/dual-stack.ts';
import { overlayNetns } from '../../../netdriver/base/names.ts';
import type { NetworkConfig } from '../../../netdriver/base/types.ts';
import { renderChanges } from '../../../netdriver/kernel/nftables/ruleset.ts';
import { HOST, LOCAL_TABLE } from '../../../netdriver/kernel/types.ts';
import { balancerNetnsOf } from '../../../netdriver/overlay/balancer-endpoint.ts';
import { holdingTheirAddress, withoutConflicts } from '../../../netdriver/records/conflicts.ts';
import { type EndpointEntry, endpointOf } from '../../../netdriver/records/endpoint.ts';
import { forNames, forNewConnections } from '../../../netdriver/records/new-connections.ts';
import { buildNameTable, type NameTable } from '../../../netdriver/resolver/name-table.ts';
import { namedEndpoints } from '../../../netdriver/resolver/named-endpoints.ts';
import { Resolver } from '../../../netdriver/resolver/resolver.ts';
import { NameDirectory } from '../../../netdriver/sandbox/name-directory.ts';
import type { Sandbox } from '../../../netdriver/sandbox/sandbox.ts';
import { Wiring } from '../../../netdriver/sandbox/wiring.ts';
import { EndpointRecord } from '../../../proto/gen/swarm/gossip.ts';
import { seededRandom } from '../../support/seeded-random.ts';
import { settle } from '../../support/virtual-clock.ts';
import {
  attachment,
  endpointConfig,
  ingressNetwork,
  overlayNetwork,
  sandboxConfig,
} from './support/builders.ts';
import { FakeNode } from './support/fake-node.ts';
import { FlakyKernel } from './support/flaky-kernel.ts';
import { balancerRuleset, planPeers } from './support/full-plan.ts';
import { GossipBus } from './support/gossip-bus.ts';
import { testGrantKeys, testNodeId, testPeers } from './support/granted-driver.ts';
import { NftSimulator } from './support/nft-simulator.ts';
import { RemoteEndpoint } from './support/remote-endpoints.ts';

const SEEDS = Number(process.env['SEEDS'] ?? 4);
const STEPS = 40;
const SELF = testNodeId(1);
const back = overlayNetwork('back', {
  subnets: [
    {
      subnet: '10.0.0.0/16',
      gateway: '10.0.0.1',
      vni: 4097,
      ipv6: { subnet: 'fd00:1::/64', gateway: 'fd00:1::1' },
    },
  ],
});
const ingress = {
  ...ingressNetwork,
  subnets: [{ subnet: '10.1.0.0/16', gateway: '10.1.0.1', vni: 4096 }],
};
const NETWORKS = [back, ingress];
const prefixOf = (network: NetworkConfig) => (network.ingress ? '10.1' : '10.0');

/** A node, and random changes around it. Addresses, names and ports come from small pools, so they conflict. */
class World {
  readonly bus = new GossipBus();
  readonly kernel: FlakyKernel;
  readonly node: FakeNode;
  readonly remote: RemoteEndpoint[] = [];
  readonly silent = new Set<string>();
  peers = testPeers((index) => `192.168.1.${index}`);
  readonly containers: string[] = [];
  readonly #random: Random;
  #count = 0;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    this.kernel = new FlakyKernel(seededRandom(seed + 1));
    this.node = new FakeNode(1, this.bus, this.kernel);
    for (const { nodeId } of this.peers) this.bus.memberIds.add(nodeId);
  }

  pick<T>(items: readonly T[]): T {
    return items[randomInt(this.#random, 0, items.length - 1)] as T;
  }

  chance(probability: number): boolean {
    return this.#random.float() < probability;
  }

  async change(): Promise<void> {
    const owner = testNodeId(this.pick([2, 3, 4]));
    const live = this.remote.filter(({ place }) => !this.silent.has(place.owner));
    const kind = this.pick([
      'add',
      'add',
      'add',
      'add',
      'update',
      'update',
      'remove',
      'remove',
      'silence',
      'move',
    ]);
    if (kind === 'add' && !this.silent.has(owner)) this.#add(owner);
    if (kind === 'update' && live.length > 0) this.pick(live).update(this.#state());
    if (kind === 'remove' && live.length > 0) {
      const endpoint = this.pick(live);
      this.remote.splice(this.remote.indexOf(endpoint), 1);
      endpoint.withdraw();
    }
    if (kind === 'silence') {
      // A withdrawal that arrives together with the silence cannot be told from it.
      await settle();
      const wasSilent = this.silent.delete(owner);
      if (!wasSilent) this.silent.add(owner);
      this.bus.setAlive(owner, wasSilent);
    }
    if (kind === 'move') {
      const dataPathAddr = this.pick(['', '192.168.2.1', '192.168.2.2']);
      this.peers = this.peers.map((one) => (one.nodeId === owner ? { ...one, dataPathAddr } : one));
      await this.node.driver.setPeers(this.peers, testGrantKeys, []);
    }
  }

  async attach(address: string): Promise<void> {
    const config = sandboxConfig(`s0.1.local${++this.#count}`);
    await this.node.driver.createSandbox(config);
    for (const network of NETWORKS) {
      const service = { id: 's0', name: 's0', virtualIp: `${prefixOf(network)}.0.10` };
      const cidr = `${prefixOf(network)}.${address}/16`;
      await this.node.driver.connect(
        config.containerId,
        endpointConfig(config.containerName, network, cidr, service),
      );
    }
    await this.node.driver.enableService(config.containerId);
    this.containers.push(config.containerId);
  }

  /** All entries of a table, those of silent nodes included. */
  entries({ id }: NetworkConfig, table: 'endpoints' | 'peers'): EndpointEntry[] {
    const own = this.bus
      .rows(id, table)
      .filter(({ owner }) => owner === SELF)
      .map(({ key, owner, value }) => {
        const record =
          table === 'peers'
            ? EndpointRecord.fromPartial({ grant: Buffer.from(value) })
            : EndpointRecord.decode(value);
        return { key, owner, record: endpointOf(readGrant(record.grant), record) };
      });
    return [
      ...own,
      ...this.remote.filter(({ place }) => place.networkId === id).map(({ entry }) => entry),
    ];
  }

  #add(owner: string): void {
    const key = `e${++this.#count}`;
    const number = this.pick([0, 1, 2, 3, 4, 5]);
    // Service 5 reuses the name of service 1.
    const name = `s${number === 5 ? 1 : number}`;
    const kind = this.pick(['task', 'task', 'task', 'task', 'container', 'node']);
    const state = {
      ...this.#state(),
      containerId: kind === 'node' ? '' : `${this.#count}`.padEnd(64, 'a'),
      name: key,
    };
    for (const network of NETWORKS) {
      const prefix = prefixOf(network);
      // 0.10, 16.10 and 32.10 share a bucket, and a container may have a former VIP.
      const vips = ['0.10', '16.10', '0.11', '32.10', '0.12', '0.13'].map(
        (host) => `${prefix}.${host}`,
      );
      const address = this.chance(0.05)
        ? this.pick(vips)
        : `${prefix}.9.${randomInt(this.#random, 1, 40)}`;
      const service = {
        id: `s${number}`,
        name,
        virtualIp: this.chance(0.85) ? (vips[number] ?? '') : this.pick(['', ...vips]),
        aliases: this.pick([[], ['shared']]),
        taskName: `${name}.${this.pick([1, 2, 3])}.${key}`,
        ingressPorts: network.ingress ? this.#ports() : [],
      };
      const grant = { taskId: kind === 'node' ? '' : key, ...(kind === 'task' ? { service } : {}) };
      const endpoint = new RemoteEndpoint(
        this.bus,
        { networkId: network.id, owner, key },
        address,
        grant,
      );
      this.remote.push(endpoint);
      endpoint.announce(state);
    }
  }

  /** Up to four consecutive ports, around the boundary of two buckets. */
  #ports() {
    const first = randomInt(this.#random, 58, 68);
    const port = {
      name: this.pick(['', 'http']),
      protocol: this.pick([0, 0, 1]),
      snat: this.chance(0.3),
      preferLocal: this.chance(0.2),
      proxyProtocol: this.chance(0.1) ? 2 : 0,
      on: this.pick([[], [], [], ['192.168.1.1'], ['192.168.7.1']]),
    };
    return Array.from({ length: this.pick([0, 1, 1, 4]) }, (_, i) => ({
      ...port,
      publishedPort: first + i,
      targetPort: 80,
    }));
  }

  #state() {
    const flag = () => this.chance(0.2);
    const hostname = this.pick(['', 'host', 's2']);
    return { serviceDisabled: flag(), serviceStarting: flag(), unready: flag(), hostname };
  }
}

/** The plan of a whole network, computed from scratch. */
function fullPlan(world: World, network: NetworkConfig): BalancerPlan {
  const rows = forNewConnections(
    withoutConflicts(world.entries(network, 'endpoints')),
    world.silent,
  );
  const plan = planBalancer(rows, {
    address: `${prefixOf(network)}.0.2`,
    scheduler: 'rr',
    mtu: overlayMtu(network),
    ingress: network.ingress,
    hideClients: false,
    nodeId: SELF,
  });
  const ipv6 = ipv6PlanOf(plan, rows, (ip) => ipv6For(network, ip));
  return { ...plan, ...(ipv6 ? { ipv6 } : {}) };
}

const sorted = (items: Iterable<string>) => [...new Set(items)].sort();

function namespaceOf({ kernel }: World, netns: string) {
  const namespace = kernel.namespaces.get(netns);
  assert.ok(namespace, netns);
  return namespace;
}

function checkPeers(world: World, network: NetworkConfig): void {
  const entries = world.entries(network, 'peers');
  const peers = holdingTheirAddress(entries).flatMap(({ owner, record }) => {
    const vtep = world.peers.find(({ nodeId }) => nodeId === owner)?.dataPathAddr;
    return vtep ? [{ owner, vtep, version: record.version, ip: record.endpointIp }] : [];
  });
  const addresses = new Set(
    entries.filter(({ owner }) => owner === SELF).map(({ record }) => record.endpointIp),
  );
  const expected = planPeers(network, peers, { nodeId: SELF, addresses });
  const present = namespaceOf(world, overlayNetns(network.id));
  for (const kind of ['neighbours', 'fdb'] as const) {
    assert.deepEqual(
      sorted([...present[kind]].map((one) => one.join(' '))),
      sorted(expected[kind]),
    );
  }
}

function checkBalancer(world: World, network: NetworkConfig, byIpvs: boolean): void {
  const whole = fullPlan(world, network);
  const plan = { ...whole, ports: whole.ports.filter((port) => !isRelayed(port)) };
  const netns = balancerNetnsOf(network);
  const { nft, routes, addresses } = namespaceOf(world, netns);
  const expected = new NftSimulator();
  for (const family of plan.ipv6 ? (['ip', 'ip6'] as const) : (['ip'] as const)) {
    expected.run(renderChanges([], [balancerRuleset(plan, { byIpvs, family })]));
  }
  // The rules of a bucket match different packets, so their order is free. So is the start of a round robin.
  const withoutStart = (text: string) =>
    text.replace(/(?<=offset )\d+/, (offset) => `${Math.floor(Number(offset) / START_SLOTS_MAX)}`);
  const unordered = (one: NftSimulator) =>
    JSON.parse(
      JSON.stringify(one.state(), (key, value) =>
        key === 'rules' ? value.map(withoutStart).sort() : value,
      ),
    );
  assert.deepEqual(unordered(nft), unordered(expected));
  const byKey = (all: Iterable<Parameters<typeof keyOf>[0]>) =>
    new Map([...all].map((one) => [keyOf(one), one.weights]));
  assert.deepEqual(byKey(world.kernel.ipvs(netns)), byKey(byIpvs ? ipvsServices(plan) : []));
  const vips = [
    ...routes.filter(({ table }) => table === LOCAL_TABLE).map(({ to }) => to),
    ...addresses.map(({ address }) => address).filter((one) => one.endsWith('/128')),
  ];
  assert.deepEqual(
    sorted(vips),
    sorted([
      ...whole.services.map(({ vip }) => `${vip}/32`),
      ...(whole.ipv6?.services ?? []).map(({ vip }) => `${vip}/128`),
      ...whole.ports.flatMap(({ on }) => (on ? [`${on.address}/32`] : [])),
    ]),
  );
}

function checkIngress(world: World): void {
  const { ports } = fullPlan(world, ingress);
  const between = (first: number, last = first) =>
    Array.from({ length: last - first + 1 }, (_, i) => first + i);
  const { nft, routes } = namespaceOf(world, HOST);
  const maps = [...(nft.tables.get('ip swarm')?.maps ?? [])].filter(([name]) =>
    name.startsWith('published'),
  );
  const published = maps.flatMap(([, { elements }]) =>
    [...elements.keys()].flatMap((key) => {
      const [, place, first, last = first] = /^(.*) \. (\d+)(?:-(\d+))?$/.exec(key) ?? [];
      return between(Number(first), Number(last)).map((port) => `${place} ${port}`);
    }),
  );
  const expected = ports.flatMap(({ protocol, port, last, on }) =>
    (on?.places.map((place) => `${place} . `) ?? ['']).flatMap((place) =>
      between(port, last).map((number) => `${place}${protocol} ${number}`),
    ),
  );
  assert.deepEqual(published.toSorted(), sorted(expected));
  const routed = routes.map(({ to }) => to).filter((to) => to.endsWith('/32'));
  assert.deepEqual(
    sorted(routed),
    sorted(ports.flatMap(({ on }) => (on ? [`${on.address}/32`] : []))),
  );
  const relayed = (all: typeof ports) =>
    sorted(all.filter(isRelayed).map((port) => JSON.stringify(port)));
  assert.deepEqual(relayed(world.node.relayed), relayed(ports));
}

function checkSandbox(
  world: World,
  names: NameDirectory,
  sandbox: Sandbox,
  asked: Set<string>,
): void {
  const onIngress = withoutConflicts(world.entries(ingress, 'endpoints'));
  const nodes = onIngress
    .filter(({ record }) => !record.taskId)
    .map(({ record }) => record.endpointIp);
  const routes = namespaceOf(world, sandbox.netns).routes.filter(
    ({ table }) => table > LOCAL_TABLE,
  );
  assert.deepEqual(sorted(routes.map(({ via }) => `${via}`)), sorted(nodes));
  const holders = forNames(withoutConflicts(world.entries(back, 'endpoints')), world.silent);
  const expected = buildNameTable(
    'back',
    namedEndpoints(holders, forNewConnections(onIngress, world.silent)),
  );
  const table: NameTable | undefined = names.sourceFor(sandbox)(back.id);
  assert.ok(table, 'no name table');
  // Names that existed earlier must be gone, too.
  for (const key of [...expected.addresses.keys(), ...expected.pointers.keys()]) asked.add(key);
  for (const key of asked) {
    const answersOf = ({ addresses, stable, pointers, tasks, ports }: typeof table) => ({
      key,
      addresses: addresses.get(key),
      isStable: stable.has(key),
      pointer: pointers.get(key),
      tasks: tasks.get(key)?.toSorted(),
      ports: ports
        .get(`_http._tcp.${key}`)
        ?.map(({ target }) => target)
        .sort(),
    });
    assert.deepEqual(answersOf(table), answersOf(expected));
  }
}

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`after random changes and failed writes, the kernel has the full plan: seed ${seed}`, async (t) => {
    t.mock.method(Resolver.prototype, 'start', async () => ({ udpPort: 1, tcpPort: 2 }));
    t.mock.method(Resolver.prototype, 'stop', () => {});
    const invalidate = t.mock.method(NameDirectory.prototype, 'invalidate');
    const connect = t.mock.method(Wiring.prototype, 'connect');
    const world = new World(seed);
    const { node, kernel } = world;
    t.after(() => node.remove());
    const byIpvs = seed % 2 === 0;
    node.renew({ balancer: byIpvs ? 'ipvs' : 'nftables' });
    await node.start();
    await node.driver.setNodeAttachments(
      NETWORKS.map((one) => attachment(one, `${prefixOf(one)}.0.2/16`)),
    );
    await world.attach('8.1');
    await node.clock.advance(1_000);
    const names = invalidate.mock.calls[0]?.this as NameDirectory;
    const sandbox = connect.mock.calls[0]?.arguments[0] as Sandbox;
    const asked = new Set<string>();
    for (let step = 0; step < STEPS; step++) {
      const isFlaky = world.chance(0.4);
      if (world.containers.length > 1)
        await node.driver.removeSandbox(world.containers.pop() ?? '');
      else if (world.chance(0.2)) await world.attach(`9.${world.pick([1, 2, 3, 4, 5])}`);
      kernel.failureRate = isFlaky ? 0.3 : 0;
      for (let changes = world.pick([1, 1, 3, 8]); changes > 0; changes--) {
        await world.change();
        if (world.chance(0.5)) await node.clock.advance(world.pick([0, 160]));
      }
      await node.clock.advance(400);
      kernel.failureRate = 0;
      if (isFlaky) {
        // Any later change retries. This one changes no plan.
        node.driver.rename(sandbox.id, sandbox.config.containerName);
        await node.clock.advance(400);
      }
      for (const network of NETWORKS) {
        checkPeers(world, network);
        checkBalancer(world, network, byIpvs);
      }
      checkIngress(world);
      checkSandbox(world, names, sandbox, asked);
    }
    assert.ok(kernel.failures > 0, 'no write failed');
    assert.deepEqual([kernel.refusedScripts, node.repairs], [[], []]);
  });
}

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Logger } from '../../../../common/log/logger.ts';
import { planBalancer } from '../../../../netdriver/balancer/plan.ts';
import type { GossipTable, GossipTableEntry } from '../../../../netdriver/gossip/types.ts';
import { Records } from '../../../../netdriver/records/records.ts';
import { buildNameTable } from '../../../../netdriver/resolver/name-table.ts';
import { namedEndpoints } from '../../../../netdriver/resolver/named-endpoints.ts';
import { EndpointRecord } from '../../../../proto/gen/swarm/gossip.ts';
import fc from '../../../support/fast-check.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { planPeers } from '../support/full-plan.ts';
import { testGrant, testGrantKeys, testNodeId, testPeers } from '../support/granted-driver.ts';

const NETWORK = 'network';
const network = { subnets: [{ subnet: '10.0.1.0/24', gateway: '10.0.1.1', vni: 4097 }] };
const balancer = {
  address: '10.0.1.9',
  scheduler: 'rr',
  mtu: 1450,
  hideClients: false,
  nodeId: 'node1',
} as const;
const [honest, hostile] = [testNodeId(1), testNodeId(2)];
const peers = testPeers((index) => `192.168.1.${index}`);
const service = {
  id: 'web',
  name: 'web',
  virtualIp: '10.0.1.2',
  aliases: ['www'],
  ingressPorts: [{ publishedPort: 80, targetPort: 80 }],
};

/** One node's view of rows that a test writes as it likes. */
class World {
  readonly rows: (GossipTableEntry & { readonly table: GossipTable })[] = [];
  readonly complaints: unknown[] = [];
  readonly dead = new Set<string>();
  readonly clock = new VirtualClock();
  readonly records: Records;

  constructor() {
    const gossip = {
      rows: (_: string, table: GossipTable) =>
        this.rows.filter((row) => row.table === table && !this.dead.has(row.owner)),
      members: () => peers.map(({ nodeId }) => ({ nodeId, alive: !this.dead.has(nodeId) })),
    };
    const logger = { warn: (details: unknown) => this.complaints.push(details) };
    this.records = new Records({ gossip, clock: this.clock, logger: logger as unknown as Logger });
    this.records.selfId = testNodeId(9);
    this.records.trust(peers, testGrantKeys);
  }

  put(owner: string, table: GossipTable, value: Uint8Array, key = `${this.rows.length}`): void {
    this.rows.push({ owner, table, value, key });
  }

  /** A task of `web` as its node tells of it. */
  run(owner: string, address: string, more: Parameters<typeof testGrant>[3] = {}): Buffer {
    const grant = testGrant(owner, NETWORK, address, { taskId: 't', service, ...more });
    this.put(owner, 'peers', grant);
    this.put(owner, 'endpoints', EndpointRecord.encode(record({ grant })).finish());
    return grant;
  }

  /** Of its service, each with its weight. */
  async backends(): Promise<string[]> {
    const { services } = await this.view();
    return services.flatMap(({ backends }) => backends.map(({ ip, weight }) => `${ip} ${weight}`));
  }

  /** All that a node does with the rows. */
  async view() {
    await this.records.verify(NETWORK);
    const rows = this.records.endpoints(NETWORK);
    const entries = this.records.of(NETWORK);
    const holders = [...entries.keys('endpoints')].flatMap((group) => entries.nameHolders(group));
    const local = { nodeId: this.records.selfId, addresses: new Set<string>() };
    return {
      services: planBalancer(rows, { ...balancer, ingress: false }).services,
      ports: planBalancer(rows, { ...balancer, ingress: true }).ports,
      peers: planPeers(network, this.records.peers(NETWORK), local),
      names: buildNameTable('back', namedEndpoints(holders, [])).addresses,
    };
  }
}

function record(init: Parameters<typeof EndpointRecord.fromPartial>[0]): EndpointRecord {
  return EndpointRecord.fromPartial({ containerId: 'a'.repeat(64), ...init });
}

describe('a canary task in the slot of a stable one', () => {
  const [STABLE, CANARY] = ['10.0.1.3', '10.0.1.4'];
  const ROUTED_ONLY = {
    canary: { id: 'c', isRoutedOnly: true },
    serviceDisabled: true,
    servesRoutes: true,
  };

  function beside(state: object): World {
    const world = new World();
    for (const version of [3, 4]) {
      const granted = { ...service, taskName: `web.1.t${version}`, includeUnready: true };
      const more = { taskId: `t${version}`, version, service: granted };
      const grant = testGrant(testNodeId(version), NETWORK, `10.0.1.${version}`, more);
      const entry = record({ grant, hostname: 'app', ...(version === 4 && state) });
      world.put(testNodeId(version), 'endpoints', EndpointRecord.encode(entry).finish());
    }
    return world;
  }

  async function routed(world: World): Promise<string[]> {
    await world.view();
    return world.records
      .of(NETWORK)
      .routed('web')
      .flatMap(({ record }) => (record.serviceDisabled ? [] : record.endpointIp));
  }

  test('shares the VIP with it', async () => {
    assert.deepEqual(await beside({ canary: { id: 'c' } }).backends(), [
      `${STABLE} 1`,
      `${CANARY} 1`,
    ]);
  });

  test('has only routes and its own name, if it is routed-only', async () => {
    const world = beside(ROUTED_ONLY);
    const { names, ports } = await world.view();
    assert.deepEqual([await world.backends(), ports[0]?.backends.length], [[`${STABLE} 1`], 1]);
    for (const name of ['tasks.web', '1.web', 'app']) assert.deepEqual(names.get(name), [STABLE]);
    assert.deepEqual(names.get('web.1.t4'), [CANARY]);
    assert.deepEqual(await routed(world), [STABLE, CANARY]);
    assert.deepEqual(await routed(beside({ ...ROUTED_ONLY, servesRoutes: false })), [STABLE]);
  });

  test("yields when its node is silent, but does not take over when the stable task's is", async () => {
    for (const [silent, expected] of [
      [4, [STABLE]],
      [3, [STABLE, CANARY]],
    ] as const) {
      const world = beside(ROUTED_ONLY);
      await world.view();
      world.dead.add(testNodeId(silent));
      assert.deepEqual(await routed(world), expected);
    }
  });
});

describe('an unready task', () => {
  const UNREADY = { unready: true, serviceDisabled: true };

  /** A task in slot 1 of `web`, with the hostname `web-1`, at 10.0.1.`version`. */
  function announce(world: World, owner: string, version: number, state = {}, options = {}): void {
    const granted = { ...service, taskName: `web.1.t${version}`, ...options };
    const more = { taskId: `t${version}`, version, service: granted };
    const grant = testGrant(owner, NETWORK, `10.0.1.${version}`, more);
    const entry = record({ grant, hostname: 'web-1', ...state });
    world.put(owner, 'endpoints', EndpointRecord.encode(entry).finish());
  }

  test('resolves by its own names, and is in no load balancer or service name', async () => {
    const world = new World();
    announce(world, honest, 3, UNREADY);
    const { names, services, ports } = await world.view();
    assert.deepEqual([services, ports], [[], []]);
    for (const name of ['web-1', 'web.1.t3', '1.web', '1.www']) {
      assert.deepEqual(names.get(name), ['10.0.1.3'], name);
    }
    for (const name of ['web', 'www', 'tasks.web']) assert.equal(names.get(name), undefined, name);
  });

  test('is in tasks.SERVICE if its grant says so, but never in a dnsrr name', async () => {
    const world = new World();
    const options = { includeUnready: true, virtualIp: '' };
    announce(world, honest, 3, { ...UNREADY, hostname: 'web' }, options);
    const { names } = await world.view();
    assert.deepEqual([names.get('tasks.web'), names.get('web')], [['10.0.1.3'], undefined]);
  });

  for (const [old, state, isSilent, holder] of [
    ['ready', {}, false, '10.0.1.3'],
    ['draining', { serviceDisabled: true }, false, '10.0.1.4'],
    ['unready', UNREADY, false, '10.0.1.4'],
    ['on a silent node', {}, true, '10.0.1.4'],
  ] as const) {
    test(`shares a name with an older task that is ${old}: ${holder} has it`, async () => {
      const world = new World();
      announce(world, hostile, 3, state);
      announce(world, honest, 4, UNREADY);
      await world.view();
      if (isSilent) world.dead.add(hostile);
      const { names } = await world.view();
      assert.deepEqual([names.get('web-1'), names.get('1.web')], [[holder], [holder]]);
    });
  }
});

describe('what nodes announce', () => {
  test('counts as the managers assigned it', async () => {
    const world = new World();
    world.run(honest, '10.0.1.3');
    const { services, peers, names } = await world.view();
    assert.deepEqual(services, [{ vip: '10.0.1.2', backends: [{ ip: '10.0.1.3', weight: 1 }] }]);
    assert.deepEqual([...peers.fdb], ['vxlan0 02:42:0a:00:01:03 192.168.1.1']);
    assert.deepEqual(names.get('web'), ['10.0.1.2']);
    assert.deepEqual(world.complaints, []);
  });

  test('is nothing with the grant of another node or network, an unknown key, or none', async () => {
    const world = new World();
    const before = await world.view();
    const stolen = testGrant(honest, NETWORK, '10.0.1.3', { service });
    const elsewhere = testGrant(hostile, 'other', '10.0.1.3', { service });
    for (const grant of [stolen, elsewhere, Buffer.alloc(0), Buffer.from([1, 2, 3])]) {
      world.put(hostile, 'peers', grant);
      world.put(hostile, 'endpoints', EndpointRecord.encode(record({ grant })).finish());
    }
    assert.deepEqual(await world.view(), before);
    assert.equal(world.complaints.length, 1, 'one complaint a minute for each node');
    world.run(honest, '10.0.1.4');
    world.records.trust(peers, []);
    assert.deepEqual(await world.view(), before);
  });

  test('of nodes that seem dead gets new connections when a service has nothing else', async () => {
    const world = new World();
    world.run(honest, '10.0.1.3');
    world.run(testNodeId(3), '10.0.1.4');
    assert.deepEqual(await world.backends(), ['10.0.1.3 1', '10.0.1.4 1']);
    world.dead.add(honest);
    assert.deepEqual(await world.backends(), ['10.0.1.3 0', '10.0.1.4 1'], 'old ones go on');
    world.dead.add(testNodeId(3));
    assert.deepEqual(await world.backends(), ['10.0.1.3 1', '10.0.1.4 1']);
    assert.deepEqual((await world.view()).names.get('web'), ['10.0.1.2']);
  });

  test('gets no new connections once managers have replaced it', async () => {
    const world = new World();
    const slot = (taskName: string) => ({ service: { ...service, taskName } });
    world.run(honest, '10.0.1.3', { ...slot('web.1.old'), version: 5 });
    world.run(honest, '10.0.1.5', { ...slot('web.2.other'), version: 6 });
    assert.deepEqual(await world.backends(), ['10.0.1.3 1', '10.0.1.5 1']);
    world.dead.add(honest);
    world.run(testNodeId(3), '10.0.1.4', { ...slot('web.1.new'), version: 7 });
    assert.deepEqual(await world.backends(), ['10.0.1.4 1', '10.0.1.5 0'], 'the old one is gone');
    world.dead.delete(honest);
    assert.deepEqual(await world.backends(), ['10.0.1.3 0', '10.0.1.4 1', '10.0.1.5 1']);
    assert.deepEqual((await world.view()).names.get('tasks.web'), ['10.0.1.4', '10.0.1.5']);
    world.dead.add(testNodeId(3));
    assert.deepEqual(await world.backends(), ['10.0.1.3 1', '10.0.1.4 0', '10.0.1.5 1']);
  });

  test('is replaced only when the later task listens', async () => {
    const world = new World();
    const slot = (taskName: string) => ({ service: { ...service, taskName } });
    world.run(honest, '10.0.1.3', { ...slot('web.1.old'), version: 5 });
    const later = { ...slot('web.1.new'), version: 7 };
    const grant = world.run(testNodeId(3), '10.0.1.4', later);
    const starting = EndpointRecord.encode(record({ grant, serviceStarting: true })).finish();
    world.put(testNodeId(3), 'endpoints', starting);
    assert.deepEqual(await world.backends(), ['10.0.1.3 1', '10.0.1.4 0']);
    world.run(testNodeId(3), '10.0.1.4', later);
    assert.deepEqual(await world.backends(), ['10.0.1.3 0', '10.0.1.4 1']);
  });

  test('gets no connections on a silent node, although no task listens on a published port', async () => {
    const world = new World();
    for (const [slot, owner] of [honest, testNodeId(3)].entries()) {
      const task = { service: { ...service, taskName: `web.${slot + 1}.id` } };
      const grant = world.run(owner, `10.0.1.${slot + 3}`, task);
      world.put(
        owner,
        'endpoints',
        EndpointRecord.encode(record({ grant, serviceStarting: true })).finish(),
      );
    }
    assert.deepEqual(await world.backends(), ['10.0.1.3 1', '10.0.1.4 1']);
    world.dead.add(testNodeId(3));
    assert.deepEqual(await world.backends(), ['10.0.1.3 1', '10.0.1.4 0']);
  });

  test('keeps its name while its node is silent, unless another has it too', async () => {
    const world = new World();
    const standalone = (owner: string, address: string, name: string) => {
      const grant = testGrant(owner, NETWORK, address, { taskId: 'attachment' });
      const value = record({ grant, name, aliases: ['db'] });
      world.put(owner, 'endpoints', EndpointRecord.encode(value).finish());
    };
    standalone(honest, '10.0.1.3', 'db1');
    standalone(testNodeId(3), '10.0.1.4', 'db2');
    assert.deepEqual((await world.view()).names.get('db'), ['10.0.1.3', '10.0.1.4']);
    world.dead.add(honest);
    const { names } = await world.view();
    assert.deepEqual([names.get('db1'), names.get('db')], [['10.0.1.3'], ['10.0.1.4']]);
  });

  test('names of a service are not those of a container, whatever it is called', async () => {
    const world = new World();
    world.run(honest, '10.0.1.3');
    const grant = testGrant(hostile, NETWORK, '10.0.1.5', { taskId: 'attachment' });
    const claims = record({ grant, name: 'web', hostname: 'WWW', aliases: ['tasks.web', 'tool'] });
    world.put(hostile, 'endpoints', EndpointRecord.encode(claims).finish());
    const { names } = await world.view();
    assert.deepEqual(names.get('web'), ['10.0.1.2']);
    assert.deepEqual(names.get('www'), ['10.0.1.2']);
    assert.deepEqual(names.get('tasks.web'), ['10.0.1.3']);
    assert.deepEqual(names.get('tool'), ['10.0.1.5']);
  });

  test('never changes what belongs to others, and breaks no plan', async () => {
    const text = fc.oneof(fc.string(), fc.constantFrom('web', 'www', '10.0.1.2', '10.0.1.3'));
    const says = fc.record({
      name: text,
      hostname: text,
      containerId: fc.constantFrom('', 'a'.repeat(64), 'b'.repeat(64), '../x'),
      aliases: fc.array(text, { maxLength: 3 }),
      serviceDisabled: fc.boolean(),
      serviceStarting: fc.boolean(),
      unready: fc.boolean(),
      ipv6: fc.boolean(),
    });
    const rows = fc.record({
      table: fc.constantFrom<GossipTable>('peers', 'endpoints'),
      grant: fc.constantFrom('own', 'stolen', 'changed', 'noise'),
      says,
      noise: fc.uint8Array({ maxLength: 300 }),
      at: fc.nat(),
    });
    await fc.assert(
      fc.asyncProperty(fc.array(rows, { maxLength: 12 }), async (hostileRows) => {
        const world = new World();
        const stolen = world.run(honest, '10.0.1.3');
        const expected = await world.view();
        const own = testGrant(hostile, NETWORK, '10.0.1.8', { taskId: 'attachment' });
        for (const { table, grant, says, noise, at } of hostileRows) {
          const changed = Buffer.from(stolen);
          changed.writeUInt8((changed.readUInt8(at % stolen.length) + 1) % 256, at % stolen.length);
          const value = { own, stolen, changed, noise: Buffer.from(noise) }[grant];
          const row = EndpointRecord.encode({ ...says, grant: value }).finish();
          world.put(hostile, table, table === 'peers' || grant === 'noise' ? value : row);
        }
        const { services, ports, peers, names } = await world.view();
        assert.deepEqual(
          { services, ports },
          { services: expected.services, ports: expected.ports },
        );
        const others = (set: ReadonlySet<string>) =>
          [...set].filter((entry) => !/10\.0\.1\.8|0a:00:01:08/.test(entry));
        assert.deepEqual(others(peers.fdb), [...expected.peers.fdb]);
        assert.deepEqual(others(peers.neighbours), [...expected.peers.neighbours]);
        for (const name of ['web', 'www', 'tasks.web']) {
          assert.deepEqual(names.get(name), expected.names.get(name));
        }
      }),
      { numRuns: 300 },
    );
  });
});

test("a fenced task has no backend, name or data path, even as its service's only task", async () => {
  const world = new World();
  const empty = await world.view();
  world.run(honest, '10.0.1.3');
  assert.notDeepEqual(await world.view(), empty);
  const fenced = peers.map((one) =>
    one.nodeId === honest ? { ...one, fencedTasks: { ids: ['t'] } } : one,
  );
  assert.equal(world.records.trust(fenced, testGrantKeys), 'keys');
  assert.deepEqual(await world.view(), empty);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FEATURE_LEVEL } from '../../../../common/base/version.ts';
import { checkRaftJoin, recordStoredFeatures } from '../../../../manager/admission/feature-gate.ts';
import { FEATURES } from '../../../../manager/admission/features.ts';
import { clusterLevel, requiredLevel } from '../../../../manager/model/nodes/cluster-level.ts';
import { nextRoleChanges } from '../../../../manager/nodes/membership/role-manager.ts';
import type { ControlApi } from '../../../../manager/server/operations.ts';
import { guardOlderLeader } from '../../../../manager/server/operations.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../../proto/gen/swarm/control.ts';
import { Network, type Node } from '../../../../proto/gen/swarm/objects.ts';
import { NodeSpec } from '../../../../proto/gen/swarm/specs.ts';
import { NodeRole, NodeState } from '../../../../proto/gen/swarm/types.ts';
import { nodeOfRelease } from '../../../support/releases.ts';
import {
  type Bench,
  CLUSTER_ID,
  controlBench,
  networkSpec,
  serviceSpec,
} from '../control-fixture.ts';

const ENCRYPTED = networkSpec('vault', { driverConfig: { options: { encrypted: '' } } });
const withPort = (port: object) =>
  serviceSpec('web', { endpoint: { ports: [{ targetPort: 80, publishedPort: 80, ...port }] } });
const PROMOTED = NodeSpec.fromPartial({ annotations: {}, desiredRole: NodeRole.MANAGER });

async function benchWith(...nodes: Node[]): Promise<Bench> {
  const bench = await controlBench();
  await add(bench, nodeOfRelease('manager-1', 'current'), ...nodes);
  return bench;
}

function add({ store }: Bench, ...nodes: Node[]): Promise<void> {
  return store.batch(nodes, (tx, node) => tx.create('node', node));
}

function promote({ store, control }: Pick<Bench, 'store' | 'control'>, id: string) {
  const version = store.view((tx) => tx.get('node', id)?.meta?.version?.index) ?? 0;
  return control.updateNode({ nodeId: id, version: { index: version }, spec: PROMOTED });
}

const REQUESTS: Record<string, (control: ControlApi) => Promise<unknown>> = {
  'an encrypted network': (control) => control.createNetwork({ spec: ENCRYPTED }),
  'an overlay with IPv6': (control) =>
    control.createNetwork({ spec: networkSpec('six', { ipv6Enabled: true, ipv4Disabled: true }) }),
  'a port with ip= or iface=': (control) =>
    control.createService({ spec: withPort({ on: { names: ['eth1'] } }) }),
  'a port with proxy-protocol': (control) =>
    control.createService({ spec: withPort({ proxyProtocol: 2 }) }),
  'a port with prefer=local': (control) =>
    control.createService({ spec: withPort({ preferLocal: true }) }),
};

for (const [name, request] of Object.entries(REQUESTS)) {
  test(`${name} is refused with the nodes to upgrade, and admitted without them`, async () => {
    const old = nodeOfRelease('worker-1', '582bb62b');
    const { control, store } = await benchWith(old, nodeOfRelease('worker-2', '333c462d'));
    await assert.rejects(request(control), {
      code: 'SWM_FAILED_PRECONDITION',
      message: `${name} requires feature level 1 on all nodes: upgrade worker-1 (0.1.0 build 582bb62b)`,
    });
    const count = () => store.view((tx) => tx.count('service') + tx.count('network'));
    assert.deepEqual([count(), store.view(requiredLevel)], [1, 0]);
    await control.removeNode({ nodeId: old.id, force: true });
    await request(control);
    assert.deepEqual([count(), store.view(requiredLevel)], [2, 1]);
  });
}

test('a service with devices is checked, and waits for workers that would ignore them', async () => {
  const old = nodeOfRelease('worker-1', '333c462d');
  const { control } = await benchWith(old);
  const create = (devices: string) => {
    const container = {
      image: 'busybox',
      labels: { 'swarm.devices': devices },
      enabledOptions: ['device'],
    };
    return control.createService({
      spec: serviceSpec('gpu', { task: { runtime: { $case: 'container', container } } }),
    });
  };
  await assert.rejects(create('/dev/zero'), /option device requires feature level 2 on all nodes/);
  await control.removeNode({ nodeId: old.id, force: true });
  await assert.rejects(create('/dev/zero,gpu'), /invalid device "gpu"/);
  await create('/dev/zero,vendor.com/gpu=0');
});

test('the label for unready tasks is checked, and waits for workers that would ignore it', async () => {
  const old = nodeOfRelease('worker-1', '333c462d');
  const { control } = await benchWith(old);
  const create = (value: string) => {
    const container = { image: 'busybox', labels: { 'swarm.dns.include-unready': value } };
    return control.createService({
      spec: serviceSpec('db', { task: { runtime: { $case: 'container', container } } }),
    });
  };
  await assert.rejects(create('true'), /include-unready requires feature level 2 on all nodes/);
  await control.removeNode({ nodeId: old.id, force: true });
  await assert.rejects(create('yes'), /must be "true" or "false", not "yes"/);
  await create('true');
});

test('no feature is above the level of this release', () => {
  assert.ok(FEATURES.every(({ level }) => level <= FEATURE_LEVEL));
});

test('a feature of the managers does not wait for workers', async () => {
  const bench = await benchWith(nodeOfRelease('worker-1', '582bb62b'));
  const ipam = { configs: [{ subnet: '10.9.0.0/24' }] };
  await bench.control.createNetwork({ spec: networkSpec('app', { ipam }) });
  const create = (name: string, vip: string) => {
    const networks = [{ target: 'app', driverAttachmentOpts: { 'swarm.virtual-ip': vip } }];
    return bench.control.createService({ spec: serviceSpec(name, { networks }) });
  };
  await create('one', '10.9.0.50');
  await add(bench, nodeOfRelease('manager-2', '582bb62b'));
  await assert.rejects(create('two', '10.9.0.51'), /on all managers: upgrade manager-2 /);
});

test('a worker that is down does not count, and a manager that is down does', async () => {
  const bench = await benchWith(nodeOfRelease('worker-1', '582bb62b', NodeState.DOWN));
  await bench.control.createService({ spec: withPort({ preferLocal: true }) });
  assert.equal(bench.store.view(clusterLevel), FEATURE_LEVEL);
  await add(bench, nodeOfRelease('manager-2', '582bb62b', NodeState.DOWN));
  await assert.rejects(bench.control.createNetwork({ spec: ENCRYPTED }), /upgrade manager-2 \(/);
  assert.equal(bench.store.view(clusterLevel), 0);
});

test('only what an update adds is checked', async () => {
  const bench = await benchWith();
  const { id, meta } = (
    await bench.control.createService({ spec: withPort({ preferLocal: true }) })
  ).service;
  await add(bench, nodeOfRelease('worker-1', '582bb62b'));
  const update = (port: object) =>
    bench.control.updateService({
      serviceId: id,
      version: meta?.version,
      spec: withPort(port),
      rollback: Rollback.NONE,
    });
  await assert.rejects(update({ proxyProtocol: 1 }), /proxy-protocol requires/);
  const { spec } = (await update({ name: 'http' })).service;
  assert.equal(spec?.endpoint?.ports[0]?.preferLocal, true);
});

test('a node below the required level is not promoted', async () => {
  const bench = await benchWith(
    nodeOfRelease('worker-1', '582bb62b'),
    nodeOfRelease('worker-2', '333c462d'),
    nodeOfRelease('worker-3', '333c462d'),
  );
  await assert.rejects(promote(bench, 'worker-1'), /worker-1 .* level 0, .* requires level 1/);
  await promote(bench, 'worker-2');
  await bench.store.update((tx) => {
    tx.update('cluster', { ...tx.get('cluster', CLUSTER_ID)!, requiredFeatureLevel: 2 });
  });
  await assert.rejects(promote(bench, 'worker-3'), /worker-3 .* level 1, .* requires level 2/);
});

test('a new leader records what an older one stored, if all managers support it', async () => {
  const { store } = await benchWith(nodeOfRelease('manager-2', '582bb62b'));
  const network = Network.fromPartial({ id: 'vault', spec: ENCRYPTED });
  await store.update((tx) => tx.create('network', network));
  await store.update(recordStoredFeatures);
  assert.equal(store.view(requiredLevel), 0);
  await store.update((tx) => tx.remove('node', 'manager-2'));
  await store.update(recordStoredFeatures);
  assert.equal(store.view(requiredLevel), 1);
});

test('a follower refuses what an older leader would accept and drop', async () => {
  const old = [nodeOfRelease('manager-2', '582bb62b'), nodeOfRelease('worker-1', '582bb62b')];
  const { store } = await benchWith(...old);
  const leader = await controlBench();
  const control = guardOlderLeader(leader.control, { store, leaderId: 'manager-2' });
  for (const request of Object.values(REQUESTS)) {
    await assert.rejects(request(control), /upgrade manager-2, worker-1 /);
  }
  await assert.rejects(promote({ store, control }, 'worker-1'), /cannot be a manager/);
  const { id, meta } = (await control.createService({ spec: withPort({}) })).service;
  const proxied = withPort({ proxyProtocol: 2 });
  const update = control.updateService({
    serviceId: id,
    version: meta?.version,
    spec: proxied,
    rollback: Rollback.NONE,
  });
  await assert.rejects(update, /upgrade manager-2/);
});

const labelled = (labels: Record<string, string>, spec = {}) =>
  serviceSpec('web', { annotations: { name: 'web', labels }, ...spec });
const GLOBAL_JOB = { mode: { $case: 'globalJob', globalJob: {} } };
const REBALANCE = { serviceIds: [], excludedNodeIds: [], dryRun: false };
const MANAGER_REQUESTS: typeof REQUESTS = {
  'a cron job': (control) =>
    control.createService({ spec: labelled({ 'swarm.cron.schedule': '@daily' }, GLOBAL_JOB) }),
  'automatic rebalancing': (control) =>
    control.createService({ spec: labelled({ 'swarm.rebalance': 'auto' }) }),
  'a graceful drain': (control) => control.drainNode({ nodeId: 'manager-1', moveVolumes: false }),
  'a rebalance': (control) => control.rebalanceServices(REBALANCE),
};

for (const [name, request] of Object.entries(MANAGER_REQUESTS)) {
  test(`${name} waits for a manager of 333c462d, whichever manager leads`, async () => {
    const { control, store } = await benchWith(nodeOfRelease('manager-2', '333c462d'));
    const refusal = {
      code: 'SWM_FAILED_PRECONDITION',
      message: /requires feature level 2 on all managers: upgrade manager-2 /,
    };
    await assert.rejects(request(control), refusal);
    const { control: leader } = await benchWith();
    await assert.rejects(
      request(guardOlderLeader(leader, { store, leaderId: 'manager-2' })),
      refusal,
    );
    await store.update((tx) => tx.remove('node', 'manager-2'));
    await request(control);
  });
}

test('a downgraded manager is evicted, but not on a description that may be stale', () => {
  const nodes = [
    nodeOfRelease('manager-1', 'current'),
    nodeOfRelease('manager-2', '333c462d'),
    nodeOfRelease('manager-3', '333c462d', NodeState.UNKNOWN),
  ];
  const members = nodes.map(({ id }, i) => ({ nodeId: id, raftId: i + 1 }));
  assert.deepEqual(nextRoleChanges(nodes, members, 1), []);
  assert.deepEqual(nextRoleChanges(nodes, members, 2), [
    { type: 'evict', nodeId: 'manager-2', raftId: 2 },
  ]);
});

test('an evicted manager joins Raft again only once it is upgraded', async () => {
  const bench = await benchWith();
  await bench.control.createNetwork({ spec: ENCRYPTED });
  await add(bench, nodeOfRelease('manager-2', '582bb62b'), nodeOfRelease('manager-3', '333c462d'));
  const join = (id: string, level?: number) =>
    bench.store.view((tx) => checkRaftJoin(tx, id, level));
  assert.throws(() => join('manager-2'), /level 0, and this swarm requires level 1/);
  join('manager-2', FEATURE_LEVEL);
  join('manager-3');
});

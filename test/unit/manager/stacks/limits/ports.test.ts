import assert from 'node:assert/strict';
import { test } from 'node:test';
import { serviceWarnings } from '../../../../../manager/admission/stored-problems.ts';
import { type Cluster, Node, type Service, Task } from '../../../../../proto/gen/swarm/objects.ts';
import {
  PortConfig_PublishMode as Mode,
  type NodeListener,
  type PortConfig,
  PortConfig_Protocol as Protocol,
  TaskState,
} from '../../../../../proto/gen/swarm/types.ts';
import { type Bench, CLUSTER_ID } from '../../control-fixture.ts';
import { deployer, limitsBench, range, replicas, type SpecInit } from './fixture.ts';

const HOST = { publishMode: Mode.HOST };
const UDP = { protocol: Protocol.UDP };
const on = (name: string) => ({ on: { names: [name] } });
const port = (publishedPort: number, init: Partial<PortConfig> = {}): SpecInit => ({
  endpoint: { ports: [{ targetPort: 80, publishedPort, ...init }] },
});
const numberOf = ({ service }: { service: Service }) => service.endpoint?.ports[0]?.publishedPort;

function addListeners({ store }: Bench, ...listeners: Partial<NodeListener>[]): Promise<void> {
  const description = { hostname: 'one', featureLevel: 3, gossipAddr: '192.0.2.1:7000', listeners };
  return store.update((tx) => tx.create('node', Node.fromPartial({ id: 'n1', description })));
}

test('a stack publishes only within its ranges, in every mode', async () => {
  const { create, limit, update } = await limitsBench();
  await create('a_old', port(80));
  await limit('a', range(8000, 8001));
  await update('a_old', { ...port(80), ...replicas(2) });
  for (const init of [port(81), port(81, HOST), port(80, UDP), port(0, HOST)])
    await assert.rejects(create('a_web', init), /\(allowed: 8000-8001; in use: 80\)/);
  await create('a_web', port(8000, HOST));
  assert.equal(numberOf(await create('a_dynamic', port(0))), 8001);
  await assert.rejects(create('a_more', port(0)), /no free tcp port .* stack a/);
});

test("a stack's range is closed to other deployers and to dynamic allocation", async () => {
  const { create, limit } = await limitsBench();
  await limit('a', range(30_000, 30_009));
  for (const init of [port(30_001), port(30_001, HOST)])
    await assert.rejects(
      create('b_web', init, deployer('b')),
      /reserved for stack a \(30000-30009\)/,
    );
  assert.equal(numberOf(await create('b_web', port(0), deployer('b'))), 30_010);
  await create('a_web', port(30_001), deployer('a'));
  await create('b_admin', port(30_002));
});

test("a deployer does not get another stack's port in host mode or on another address", async () => {
  const { create } = await limitsBench();
  await create('a_host', port(80, HOST));
  await create('a_bound', port(30_000, on('192.0.2.1')));
  const other = on('192.0.2.2');
  for (const init of [
    port(80),
    port(80, HOST),
    port(30_000, other),
    port(30_000, { ...HOST, ...other }),
  ])
    await assert.rejects(create('b_web', init, deployer('b')), /already in use by service '?a_/);
  assert.equal(numberOf(await create('b_web', port(0, other), deployer('b'))), 30_001);
  await create('a_second', port(80, HOST), deployer('a'));
  await create('b_admin', port(80, HOST));
});

test("a daemon's listeners are reserved on their protocol and address", async () => {
  const bench = await limitsBench();
  const { create, update } = bench;
  await addListeners(
    bench,
    { name: 'dashboard', port: 8443 },
    { name: 'metrics', port: 30_000, ip: '127.0.0.1' },
  );
  for (const init of [port(8443), port(8443, HOST), port(8443, on('192.0.2.1'))])
    await assert.rejects(
      create('a_web', init),
      /port 8443\/tcp is reserved for the dashboard listener of node one/,
    );
  await create('a_udp', port(8443, UDP));
  assert.equal(numberOf(await create('a_dynamic', port(0))), 30_001);
  await create('a_web', port(30_000, on('192.0.2.1')));
  await assert.rejects(update('a_web', port(30_000, on('lo'))), /metrics listener/);
});

test('the data path ports, and the gossip port of a node that reports no listeners, are reserved', async () => {
  const bench = await limitsBench();
  await addListeners(bench);
  await bench.store.update((tx) =>
    tx.update('cluster', { ...(tx.get('cluster', CLUSTER_ID) as Cluster), vxlanUdpPort: 5000 }),
  );
  for (const init of [port(7000), port(5000, UDP), port(5001, UDP), port(5003, UDP)])
    await assert.rejects(bench.create('a_web', init), /is reserved for the/);
});

test('a service that had the port before the listener keeps it, with a warning', async () => {
  const bench = await limitsBench();
  await bench.create('a_web', port(8443));
  await addListeners(bench, { name: 'dashboard', port: 8443 });
  const { service } = await bench.update('a_web', { ...port(8443), ...replicas(2) });
  assert.match(
    bench.store.view((tx) => serviceWarnings(tx, service.spec)).join(),
    /8443\/tcp is reserved .* keeps it/,
  );
});

test("a deployer does not get the host-mode port that a node chose for another stack's task", async () => {
  const { create, store } = await limitsBench();
  const { service } = await create('a_web', port(0, HOST));
  const status = {
    state: TaskState.RUNNING,
    portStatus: { ports: [{ publishedPort: 40_000, ...HOST }] },
  };
  await store.update((tx) =>
    tx.create('task', Task.fromPartial({ id: 't', serviceId: service.id, nodeId: 'n', status })),
  );
  await assert.rejects(create('b_web', port(40_000), deployer('b')), /in use by service a_web/);
});

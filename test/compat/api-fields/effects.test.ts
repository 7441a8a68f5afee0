/** Effects that no probe can observe, and that no other test checks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Consensus } from '../../../manager/consensus/consensus.ts';
import type { ManagerApi } from '../../../manager/index.ts';
import type { ClusterSpec } from '../../../proto/gen/swarm/specs.ts';
import { planUpdate } from '../../../worker/engine/container/update-plan.ts';
import { eventually } from '../../support/eventually.ts';
import { bootstrapNode } from '../../unit/manager/cluster.ts';
import { serviceSpec } from '../../unit/manager/control-fixture.ts';
import { ClusterSim } from '../../unit/manager/workloads/orchestrator/cluster-sim.ts';
import { replicated } from '../../unit/manager/workloads/orchestrator/specs.ts';
import { FEATURES } from './send.ts';

async function updateSwarm(
  manager: ManagerApi,
  change: (spec: ClusterSpec) => Partial<ClusterSpec>,
) {
  const [cluster] = await manager.read((tx) => [...tx.all('cluster')]);
  assert.ok(cluster?.spec);
  const rotation = { workerJoinToken: false, managerJoinToken: false, managerUnlockKey: false };
  const spec = { ...cluster.spec, ...change(cluster.spec) };
  await manager.control.updateCluster({
    clusterId: '',
    version: cluster.meta?.version,
    spec,
    rotation,
  });
}

test('an update passes the block I/O weight to the runtime', () => {
  assert.deepEqual(planUpdate({}, { BlkioWeight: 300 }, FEATURES).limits.blockIO, { weight: 300 });
});

test('a forced update replaces the tasks', async () => {
  const sim = await ClusterSim.start(['n1']);
  await sim.create('s', replicated(1));
  await sim.until(() => sim.running('s').length === 1, 60_000);
  const [before] = sim.running('s');
  await sim.updateService('s', (spec) => ({ ...spec, task: { ...spec.task!, forceUpdate: 1 } }));
  await sim.run(60_000);
  assert.deepEqual(
    sim.running('s').map(({ id }) => id === before?.id),
    [false],
  );
  await sim.stop();
});

test("a task gets the log driver of its service, or else the swarm's default", async (t) => {
  const { manager } = await bootstrapNode(t);
  await updateSwarm(manager, () => ({
    taskDefaults: { logDriver: { name: 'none', options: {} } },
  }));
  const own = serviceSpec('own');
  const logDriver = { name: 'json-file', options: { 'max-file': '2', 'max-size': '1m' } };
  const services = [
    (await manager.control.createService({ spec: serviceSpec('default') })).service,
    (await manager.control.createService({ spec: { ...own, task: { ...own.task!, logDriver } } }))
      .service,
  ];
  await eventually(() => {
    const tasks = manager.readLocal((tx) => [...tx.all('task')]);
    assert.deepEqual(
      services.map(({ id }) => tasks.find(({ serviceId }) => serviceId === id)?.logDriver),
      [{ name: 'none', options: {} }, logDriver],
    );
  });
});

test("the swarm's Raft settings become the snapshot policy", async (t) => {
  const { mock } = t.mock.method(Consensus.prototype, 'setSnapshotPolicy');
  const { manager } = await bootstrapNode(t);
  await updateSwarm(manager, ({ raft }) => ({
    raft: { ...raft!, snapshotInterval: 700, logEntriesForSlowFollowers: 70 },
  }));
  await eventually(() =>
    assert.deepEqual(mock.calls.at(-1)?.arguments, [{ interval: 700, keep: 70 }]),
  );
});

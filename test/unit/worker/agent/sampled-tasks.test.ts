import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Service } from '../../../../proto/gen/swarm/objects.ts';
import type { SampleReport } from '../../../../proto/gen/swarm/samples.ts';
import { ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { task } from '../../manager/nodes/dispatcher/objects.ts';
import { AgentWorld } from './harness.ts';

const canary = { id: 'c1', isRoutedOnly: true };

test('a running task is sampled while its service has a policy, without a restart or a write', async (t) => {
  const world = await AgentWorld.start();
  t.after(() => world.agent.stop({ leave: false }));
  const { clock, samples, store } = world.manager;
  const reports: SampleReport[] = [];
  const watched = new Set<string>();
  samples.reports.add((_, report) => reports.push(report));
  world.sampleSources.cpuSeconds = () => clock.monotonic() / 4000;
  world.sampleSources.hasDirectTraffic = (id) => watched.add(id).has(id);
  world.sampleSources.unwatchDirectTraffic = (id) => watched.delete(id);
  const setSpec = async (spec: Parameters<typeof ServiceSpec.fromPartial>[0]) => {
    await store.update((tx) =>
      tx.update('service', {
        ...(tx.get('service', 'service') ?? assert.fail()),
        spec: ServiceSpec.fromPartial(spec),
      }),
    );
    await world.run(3_000);
    reports.length = 0;
    const unsubscribe = store.subscribe(() => assert.fail('samples caused a write'));
    await world.run(4_000);
    unsubscribe();
    return reports.map(
      ({ durationMs, tasks: [one] }) =>
        `${durationMs} ${one?.cpuCores?.toFixed(2)} ${one?.hasDirectTraffic}`,
    );
  };
  await store.update((tx) =>
    tx.create('service', Service.fromPartial({ id: 'service', spec: {} })),
  );
  await world.manager.put({ tasks: [task('t1', 'n1')] });
  await world.reaches('t1', TaskState.RUNNING);
  const calls = [...world.engine.calls];

  assert.deepEqual(await setSpec({}), []);
  assert.deepEqual(await setSpec({ autoscale: { min: 0 } }), Array(2).fill('2000 0.25 true'));
  await world.newLeader();
  assert.deepEqual(await setSpec({ canary: {} }), Array(2).fill('2000 0.25 undefined'));
  assert.equal(watched.size, 0);
  await setSpec({ autoscale: { min: 0 } });
  assert.deepEqual([await setSpec({}), watched.size], [[], 0]);
  assert.deepEqual(world.engine.calls, calls);
});

test('the container follows the canary mark of its task', async (t) => {
  const world = await AgentWorld.start();
  t.after(() => world.agent.stop({ leave: false }));
  const container = () => [...world.engine.containers.values()][0] ?? assert.fail();
  await world.manager.put({ tasks: [task('t1', 'n1', { canary })] });
  await world.reaches('t1', TaskState.RUNNING);
  assert.deepEqual(container().canary, canary);
  await world.manager.store.update((tx) =>
    tx.update('task', { ...world.manager.task('t1'), canary: undefined }),
  );
  await world.run(100);
  assert.equal(container().canary, undefined);

  // As after a crash between the writes of the task and of the container.
  await world.engine.api().setCanary(container().id, canary);
  world.cutLine();
  await world.restartAgent();
  await world.run(100);
  assert.equal(container().canary, undefined);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Sidecar_Completion as Completion } from '../../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { task } from '../../manager/nodes/dispatcher/objects.ts';
import { AgentWorld } from './harness.ts';

const container = (image: string, seconds: number) => ({
  image,
  stopGracePeriod: { seconds },
  healthcheck: { test: ['CMD', 'true'] },
  labels: { 'swarm.container.pre-stop': 'true' },
  enabledOptions: ['pre-stop'],
});

async function start(completion = Completion.NEVER) {
  const world = await AgentWorld.start();
  const items = [{ name: 'side', container: container('side', 2), awaitsMain: true, completion }];
  const runtime = { $case: 'container' as const, container: container('main', 1) };
  await world.manager.put({
    tasks: [task('t1', 'n1', { spec: { runtime, sidecars: { items } } })],
  });
  await world.run(2_000);
  const { engine } = world;
  const [main = '', side = ''] = engine.containers.keys();
  const states = () => [...engine.containers.values()].map(({ state }) => state.status);
  assert.deepEqual(states(), ['running', 'created']);
  engine.health(main, 'healthy');
  await world.run(2_000);
  assert.deepEqual([states(), engine.calls], [['running', 'running'], []]);
  return { world, engine, main, side, states };
}

test('traffic waits for every container, and all hooks run between the drain and the signals', async () => {
  const { world, engine, side } = await start();
  engine.health(side, 'healthy');
  await world.reaches('t1', TaskState.RUNNING);
  engine.hook = () => Promise.reject(new Error('failed'));
  engine.health(side, 'unhealthy');
  await world.reaches('t1', TaskState.FAILED);
  assert.equal(
    engine.calls.join(),
    'admit main,drain side,drain main,pre-stop side,pre-stop main,stop t1 2,stop t1 1',
  );
});

test('an exit during the start stops the other container, and admits no traffic', async () => {
  for (const [victim, code] of [
    ['main', 1],
    ['side', 0],
  ] as const) {
    const { world, engine, states, ...ids } = await start();
    engine.exit(ids[victim], code);
    await world.reaches('t1', TaskState.FAILED);
    assert.deepEqual(states(), ['exited', 'exited']);
    assert.ok(!engine.calls.includes('admit main'));
  }
});

test('a sidecar that must complete holds the task until it has', async () => {
  const { world, engine, side } = await start(Completion.REQUIRED);
  engine.health(side, 'healthy');
  await world.run(2_000);
  assert.deepEqual(engine.calls, []);
  engine.exit(side, 0);
  await world.reaches('t1', TaskState.RUNNING);
});

test('a sidecar that the previous daemon stopped after the main container exited does not fail the task', async () => {
  for (const isRunning of [false, true]) {
    const { world, engine, main, side } = await start();
    if (isRunning) engine.health(side, 'healthy');
    await world.run(2_000);
    await world.agent.stop({ leave: false });
    engine.exit(main, 0);
    engine.exit(side, 143);
    engine.containers.get(side)!.stoppedByUser = true;
    await world.restartAgent();
    await world.reaches('t1', TaskState.COMPLETE);
  }
});

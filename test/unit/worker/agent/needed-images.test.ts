import assert from 'node:assert/strict';
import { test } from 'node:test';
import { imageKey } from '../../../../common/docker/images/keys.ts';
import { Service } from '../../../../proto/gen/swarm/objects.ts';
import { StackPart } from '../../../../proto/gen/swarm/stacks.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { task } from '../../manager/nodes/dispatcher/objects.ts';
import { AgentWorld } from './harness.ts';

const digest = (digit: string) => `sha256:${digit.repeat(64)}`;
const specOf = (image: string) => ({
  annotations: { name: 'web' },
  task: { runtime: { $case: 'container' as const, container: { image } } },
});

test('a node needs the images of its tasks, and of current and previous specs', async () => {
  const world = await AgentWorld.start();
  const specs = { spec: specOf(`web:3@${digest('3')}`), previousSpec: specOf('web:2') };
  await world.manager.put({ tasks: [task('t1', 'n1')] });
  await world.reaches('t1', TaskState.RUNNING);
  await world.manager.store.update((tx) => {
    tx.create('service', Service.fromPartial({ id: 'other', ...specs }));
  });
  const needed = [`web@${digest('3')}`, 'docker.io/library/web:2', 'busybox:latest'].map(imageKey);
  const keys = [...needed, imageKey(`web@${digest('1')}`), imageKey('web:1')];
  assert.deepEqual(await world.agent.neededImages(keys, false), needed);
  world.cutLine();
  await assert.rejects(world.agent.neededImages(keys, false));
  await world.agent.stop({ leave: false });
});

test("the images of a stack's revisions are needed only if no registry has them", async () => {
  const world = await AgentWorld.start();
  await world.manager.put({ tasks: [task('t1', 'n1')] });
  await world.reaches('t1', TaskState.RUNNING);
  const service = { spec: specOf(`web:1@${digest('1')}`), preStart: [{ image: 'migrate:1' }] };
  const part = StackPart.fromPartial({
    id: 'r/0',
    stack: 'app',
    content: { entries: [{ service }] },
  });
  await world.manager.store.update((tx) => void tx.create('stackPart', part));
  const needed = [digest('1'), imageKey('migrate:1')];
  assert.deepEqual(await world.agent.neededImages([...needed, digest('2')], true), needed);
  assert.deepEqual(await world.agent.neededImages(needed, false), []);
  await world.agent.stop({ leave: false });
});

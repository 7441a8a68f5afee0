import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { task } from '../../manager/nodes/dispatcher/objects.ts';
import { AgentWorld } from './harness.ts';

function reserving(id: string, names: readonly string[], labels = {}) {
  return task(id, 'n1', {
    spec: {
      runtime: {
        $case: 'container',
        container: { image: 'busybox', labels, enabledOptions: ['device'] },
      },
    },
    assignedGenericResources: names.map((value) => ({
      resource: { $case: 'named', named: { kind: 'gpu', value } },
    })),
  });
}

test('a task gets the devices of its spec and of its generic resources', async () => {
  const world = await AgentWorld.start();
  const labels = { 'swarm.devices': '/dev/zero:/dev/a:r, vendor.com/nic=x' };
  await world.manager.put({ tasks: [reserving('t1', ['vendor.com/gpu=1', 'GPU-1'], labels)] });
  await world.reaches('t1', TaskState.RUNNING);
  const { Devices, DeviceRequests } = world.engine.ofTask('t1')?.hostConfig ?? {};
  assert.deepEqual(Devices, [
    { PathOnHost: '/dev/zero', PathInContainer: '/dev/a', CgroupPermissions: 'r' },
  ]);
  assert.deepEqual(DeviceRequests, [
    { Driver: 'cdi', DeviceIDs: ['vendor.com/nic=x'] },
    { Driver: 'cdi', DeviceIDs: ['vendor.com/gpu=1'] },
  ]);
  await world.agent.stop({ leave: false });
});

test('a reserved device passes to the next task only when its holder has exited', async () => {
  const world = await AgentWorld.start();
  const tasks = [
    reserving('t1', ['/dev/zero']),
    reserving('t2', ['/dev/zero']),
    reserving('t3', ['/dev/full']),
  ];
  await world.manager.put({ tasks });
  await world.reaches('t3', TaskState.RUNNING);
  await world.restartAgent();
  await world.run(5_000);
  const statuses = () => tasks.map(({ id }) => world.engine.ofTask(id)?.state.status);
  assert.deepEqual(statuses(), ['running', 'created', 'running']);
  await world.manager.store.update((tx) => {
    tx.update('task', { ...world.manager.task('t1'), desiredState: TaskState.SHUTDOWN });
  });
  await world.reaches('t2', TaskState.RUNNING);
  assert.deepEqual(statuses(), ['exited', 'running', 'running']);
  await world.agent.stop({ leave: false });
});

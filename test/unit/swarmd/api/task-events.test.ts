import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { clusterEvents } from '../../../../swarmd/api/events/cluster-events.ts';

function eventsOf(from: TaskState, to: TaskState) {
  const task = (state: TaskState) =>
    Task.fromPartial({
      ...{ id: 't', serviceId: 's', slot: 2, nodeId: 'n', serviceAnnotations: { name: 'web' } },
      status: { state, err: 'boom', container: { containerId: 'c', exitCode: 3 } },
    });
  const change = { type: 'update', kind: 'task', old: task(from), object: task(to) } as const;
  return clusterEvents({ index: 1, restored: false, changes: [change] }, 0);
}

test('a task has one event when it fails or is rejected, and none otherwise', () => {
  const [event] = eventsOf(TaskState.RUNNING, TaskState.FAILED);
  assert.deepEqual([event?.type, event?.action, event?.scope], ['task', 'fail', 'swarm']);
  assert.deepEqual(event?.attributes, {
    name: 'web.2.t',
    'service.id': 's',
    'service.name': 'web',
    'node.id': 'n',
    error: 'boom',
    exitCode: '3',
  });
  assert.equal(eventsOf(TaskState.PREPARING, TaskState.REJECTED)[0]?.action, 'reject');
  assert.deepEqual(eventsOf(TaskState.FAILED, TaskState.FAILED), []);
  assert.deepEqual(eventsOf(TaskState.RUNNING, TaskState.SHUTDOWN), []);
});

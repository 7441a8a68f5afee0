import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StatusQueue } from '../../../../../manager/nodes/dispatcher/reports/status-queue.ts';
import { Node } from '../../../../../proto/gen/swarm/objects.ts';
import { NodeRole, TaskState, TaskStatus } from '../../../../../proto/gen/swarm/types.ts';
import { harness } from './harness.ts';
import { task } from './objects.ts';

async function storedReadiness(featureLevel: number): Promise<boolean | undefined> {
  const description = { featureLevel, engine: { engineVersion: '0.2.0' } };
  const world = await harness([
    Node.fromPartial({ id: 'n1', role: NodeRole.MANAGER, description }),
  ]);
  await world.put({ tasks: [task('t1', 'n1')] });
  const status = TaskStatus.fromPartial({ state: TaskState.RUNNING, container: { ready: true } });
  const queue = new StatusQueue(world, { appliedBy: 'n1' });
  const written = queue.add([{ taskId: 't1', nodeId: 'n1', status }]);
  await world.clock.advance(1_000);
  await written;
  assert.equal(world.task('t1').status?.state, TaskState.RUNNING);
  return world.task('t1').status?.container?.ready;
}

test('readiness is stored once every manager has feature level 2', async () => {
  assert.deepEqual([await storedReadiness(1), await storedReadiness(2)], [undefined, true]);
});

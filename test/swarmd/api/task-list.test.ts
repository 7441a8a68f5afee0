import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Task } from '../../../proto/gen/swarm/objects.ts';
import { taskListConverter, taskToApi } from '../../../swarmd/api/convert/task.ts';

test('a long list converts a shared spec once, with the same result', () => {
  const first = Task.fromPartial({ id: 'a', spec: { forceUpdate: 1 } });
  const other = Task.fromPartial({ id: 'b', spec: { forceUpdate: 2 } });
  const tasks = [first, other, { ...first, id: 'c' }];
  const listed = tasks.map(taskListConverter());
  assert.deepEqual(
    listed,
    tasks.map((task) => taskToApi(task)),
  );
  assert.equal(listed[0]?.Spec, listed[2]?.Spec);
});

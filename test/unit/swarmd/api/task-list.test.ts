import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Task } from '../../../../proto/gen/swarm/objects.ts';
import { taskListConverter, taskToApi } from '../../../../swarmd/api/convert/services/task.ts';
import { apiWithTasks } from './many-tasks.ts';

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

test('each spec is converted once, however many services take turns in the list', () => {
  for (const services of [100, 1_000]) {
    const firsts = Array.from({ length: services }, () => Task.fromPartial({ spec: {} }));
    const listed = [...firsts, ...firsts, ...firsts].map(taskListConverter());
    assert.equal(new Set(listed.map(({ Spec }) => Spec)).size, services);
  }
});

test("GET /tasks keeps the store's order, and reads each task as often in a list of ten times the length", async () => {
  const readsPerTask = async (count: number) => {
    const { call, control } = await apiWithTasks(count);
    const tasks = control.store.view((tx) => [...tx.all('task')]);
    const ids = tasks.map(({ id }) => id);
    let reads = 0;
    for (const [at, task] of tasks.entries()) {
      const get = () => {
        reads++;
        return ids[at];
      };
      Object.defineProperty(task, 'id', { get });
    }
    const { json } = await call('GET', '/tasks');
    assert.deepEqual(
      json.map(({ ID }: { ID: string }) => ID),
      ids,
    );
    return reads / count;
  };
  // One list fits the cache of JSON texts, and the other does not.
  assert.equal(await readsPerTask(4_200), await readsPerTask(420));
});

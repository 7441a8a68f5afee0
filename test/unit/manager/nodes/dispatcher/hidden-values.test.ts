import assert from 'node:assert/strict';
import { test } from 'node:test';
import { reportedStatus } from '../../../../../manager/nodes/dispatcher/reports/reported-status.ts';
import { TaskStatusUpdate } from '../../../../../proto/gen/swarm/dispatcher.ts';
import { Task } from '../../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { quotingErrors } from '../../../../support/quoting-errors.ts';

const options = { type: 'cifs', device: '//nas/share', o: 'rw,password=hunter2' };
const container = {
  env: ['TOKEN=abc', 'KIND=container'],
  mounts: [{ source: 'data', target: '/data', volumeOptions: { driverConfig: { options } } }],
};
const task = Task.fromPartial({ spec: { runtime: { $case: 'container', container } } });

function stored(err: string): string {
  const update = TaskStatusUpdate.fromPartial({ status: { state: TaskState.REJECTED, err } });
  return reportedStatus(update, task)?.err ?? '';
}

test("an older agent's error is stored with its cause, and without hidden values", () => {
  for (const [error, cause] of quotingErrors()) {
    assert.match(error, /canary/);
    assert.doesNotMatch(stored(error), /canary/);
    assert.match(stored(error), cause);
    const quoted = `update paused: ${stored(error)}; no rollback`;
    assert.equal(stored(quoted), quoted);
  }
});

test("the spec's values are masked in an unknown wording, and plain words are not", () => {
  assert.equal(
    stored('container: no cifs at //nas/share with password=hunter2 and "TOKEN=abc"'),
    'container: no cifs at (hidden) with (hidden) and "(hidden)"',
  );
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseApiSocket } from '../../../../common/workloads/options/api-socket.ts';
import { hostOptions } from '../../../../common/workloads/options/labels.ts';
import { optionViolations } from '../../../../manager/admission/service/options.ts';
import { ContainerSpec, Mount_MountType as MountType } from '../../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { taskCaller } from '../../../../swarmd/api-sockets/task-caller.ts';
import { socketContainer, socketTask } from './socket-task.ts';

test('the caller has the role and stacks of the stored task', () => {
  assert.deepEqual(taskCaller(socketTask('operator:shop,blog'), 'node'), {
    Name: 'service:proxy',
    Role: 'operator',
    Stacks: ['shop', 'blog'],
    Via: 'service',
  });
  const job = socketTask('viewer', { desiredState: TaskState.COMPLETE });
  assert.equal(taskCaller(job, 'node')?.Role, 'viewer');
});

test('there is no caller for a task that is elsewhere, over, or without the option', () => {
  const container = { ...socketContainer('admin'), enabledOptions: [] };
  const tasks = {
    missing: undefined,
    elsewhere: socketTask('admin', { nodeId: 'other' }),
    stopping: socketTask('admin', { desiredState: TaskState.SHUTDOWN }),
    waiting: socketTask('admin', { desiredState: TaskState.READY }),
    failed: socketTask('admin', { status: { state: TaskState.FAILED } }),
    plain: socketTask(''),
    inherited: socketTask('admin', { spec: { runtime: { $case: 'container', container } } }),
  };
  for (const [name, task] of Object.entries(tasks)) {
    assert.equal(taskCaller(task, 'node'), undefined, name);
  }
});

test('a bad value is refused, and every role above viewer counts as host access', () => {
  for (const text of [
    '',
    'root',
    'viewer:a',
    'admin:a',
    'deployer:',
    'deployer:a,',
    'deployer:a:b',
  ]) {
    assert.throws(() => parseApiSocket(text), { code: 'SWM_INVALID_ARGUMENT' }, text);
  }
  const reaching = ['viewer', 'operator:a', 'deployer', 'admin'].map(
    (value) => hostOptions(socketContainer(value).labels).length,
  );
  assert.deepEqual(reaching, [0, 1, 1, 1]);
});

test('a mount that would hide the socket is refused', () => {
  const violations = (target: string, type: MountType, value = 'viewer') => {
    const spec = { ...socketContainer(value), mounts: [{ target, type }] };
    return [...optionViolations(ContainerSpec.fromPartial(spec))].length;
  };
  assert.equal(violations('/var/run/docker.sock', MountType.BIND), 1);
  assert.equal(violations('/run/', MountType.VOLUME), 1);
  assert.equal(violations('/run/swarm-api', MountType.TMPFS), 1);
  assert.equal(violations('/run', MountType.TMPFS), 0);
  assert.equal(violations('/var/lib', MountType.VOLUME), 0);
  assert.equal(violations('/var/run/docker.sock', MountType.BIND, ''), 0);
});

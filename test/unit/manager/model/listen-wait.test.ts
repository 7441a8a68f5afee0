import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseRoutes } from '../../../../common/edge/routes/parse.ts';
import {
  checkListenTimeout,
  LISTEN_TIMEOUT_LABEL,
} from '../../../../common/workloads/labels/listen-timeout.ts';
import { listenTimeoutText } from '../../../../common/workloads/tasks/errors.ts';
import { listenWaitFor } from '../../../../manager/model/listen-wait.ts';
import { type ListenWait, Service, Task } from '../../../../proto/gen/swarm/objects.ts';
import {
  type AnyPortStatus,
  type ListenStatus,
  TaskState,
} from '../../../../proto/gen/swarm/types.ts';

const OPEN = { open: ['80/tcp'] };
const WAIT = { ports: ['80/tcp'], timeoutMs: 150_000, startupMs: 0 };

function old(listening?: Partial<ListenStatus>, listenWait?: ListenWait, err = ''): Task {
  return Task.fromPartial({
    specVersion: { index: 1 },
    endpoint: { spec: { ports: [{ publishedPort: 8080, targetPort: 80 }] } },
    status: { state: err ? TaskState.FAILED : TaskState.RUNNING, err, container: { listening } },
    listenWait,
  });
}

function waitAfter(
  slot: Task[],
  {
    index = 2,
    publishedPort = 8080,
    targetPort = 80,
    timeout = '',
    isMove = false,
    tasks = slot,
  } = {},
): ListenWait | undefined {
  const annotations = { labels: timeout ? { [LISTEN_TIMEOUT_LABEL]: timeout } : {} };
  const spec = { annotations, endpoint: { ports: [{ publishedPort, targetPort }] } };
  return listenWaitFor(Service.fromPartial({ specVersion: { index }, spec }), {
    slot,
    tasks,
    isMove,
  });
}

test('an update or a move awaits the published ports that were served', () => {
  assert.deepEqual(waitAfter([old(OPEN)]), WAIT);
  assert.deepEqual(waitAfter([old(OPEN)], { index: 1, isMove: true }), WAIT);
  assert.deepEqual(waitAfter([], { tasks: [old(OPEN)] }), WAIT);
  assert.deepEqual(waitAfter([old(OPEN)], { publishedPort: 9090 }), WAIT);
  assert.deepEqual(waitAfter([old(OPEN)], { targetPort: 81 })?.ports, ['81/tcp']);
});

test('nothing is awaited after a crash, for a new port, or if the predecessor was not seen listening', () => {
  assert.equal(waitAfter([old(OPEN, WAIT, 'exit')], { index: 1 }), undefined);
  assert.equal(waitAfter([old(OPEN)], { publishedPort: 9090, targetPort: 90 }), undefined);
  assert.equal(waitAfter([old({ closed: ['80/tcp'] })]), undefined);
  assert.equal(waitAfter([old()]), undefined);
});

test('restarts inherit the wait, without a deadline once it has passed', () => {
  const timedOut = old({ closed: ['80/tcp'] }, WAIT, listenTimeoutText('80/tcp', 1));
  assert.deepEqual(waitAfter([old(undefined, WAIT, 'exit')], { index: 1 }), WAIT);
  assert.deepEqual(waitAfter([timedOut], { index: 1 }), { ...WAIT, timeoutMs: 0 });
  assert.deepEqual(waitAfter([timedOut]), WAIT);
});

test('the timeout is the label, or grows with the startup time', () => {
  const slow = [old({ ...OPEN, startupMs: 199_500 })];
  assert.equal(waitAfter(slow)?.timeoutMs, 400_000);
  assert.equal(waitAfter(slow, { timeout: '5s' })?.timeoutMs, 5_000);
  for (const timeout of ['0', '0s']) assert.equal(waitAfter(slow, { timeout }), undefined);
  for (const bad of ['', '90', '-1s', '7h'])
    assert.throws(() => checkListenTimeout(bad), /expected a duration/);
});

test('a routed port is awaited if it was served, or replaces one that was', () => {
  const slot = [
    Task.fromPartial({ ...old(OPEN), endpoint: { spec: { routed: { ports: [80] } } } }),
  ];
  const awaited = (...ports: number[]) => {
    const service = Service.fromPartial({ spec: { endpoint: { routed: { ports } } } });
    return listenWaitFor(service, { slot, tasks: slot, isMove: false })?.ports;
  };
  assert.deepEqual(awaited(80), ['80/tcp']);
  assert.deepEqual(awaited(81), ['81/tcp']);
  assert.deepEqual(awaited(80, 81), ['80/tcp']);
});

test("a route's new port is awaited although another route keeps the old one", () => {
  const slot = [
    Task.fromPartial({ ...old(OPEN), endpoint: { spec: { routed: { ports: [80] } } } }),
  ];
  const routes = parseRoutes('moved.test:81 kept.test:80 added.test:82');
  const service = Service.fromPartial({
    spec: { routing: { routes }, endpoint: { routed: { ports: [80, 81, 82] } } },
    routeClaims: { claims: [{ route: 'moved.test', previousPort: 80 }] },
  });
  const wait = listenWaitFor(service, { slot, tasks: slot, isMove: false });
  assert.deepEqual(wait?.ports, ['80/tcp', '81/tcp']);
});

const ANY_PORT = { ports: [], timeoutMs: 10_000, startupMs: 4_000 };
const LISTENED = { hasListened: true, startupMs: 4_000 };

function backend(anyPort?: Partial<AnyPortStatus>, listenWait?: ListenWait): Task {
  return Task.fromPartial({
    specVersion: { index: 1 },
    desiredState: TaskState.RUNNING,
    status: { state: TaskState.RUNNING, container: { anyPort } },
    listenWait,
  });
}

function backendWait(
  slot: Task[],
  { index = 2, timeout = '', isMove = false, tasks = slot } = {},
): ListenWait | undefined {
  const annotations = { labels: timeout ? { [LISTEN_TIMEOUT_LABEL]: timeout } : {} };
  const spec = { annotations, task: { forceUpdate: index } };
  return listenWaitFor(Service.fromPartial({ specVersion: { index }, spec }), {
    slot,
    tasks,
    isMove,
  });
}

test('without watched ports, any port is awaited briefly if the predecessor listened', () => {
  const slot = [backend(LISTENED)];
  assert.deepEqual(backendWait(slot), ANY_PORT);
  assert.deepEqual(backendWait(slot, { index: 1, isMove: true }), ANY_PORT);
  assert.deepEqual(backendWait([], { tasks: slot }), ANY_PORT);
  assert.deepEqual(backendWait([...slot, backend(undefined, ANY_PORT)]), ANY_PORT);
  assert.equal(backendWait([backend({ ...LISTENED, startupMs: 20_000 })])?.timeoutMs, 40_000);
  assert.equal(backendWait(slot, { timeout: '3s' })?.timeoutMs, 3_000);
  assert.equal(backendWait(slot, { timeout: '0' }), undefined);
  assert.equal(backendWait(slot, { index: 1 }), undefined);
  assert.equal(backendWait([backend()], { tasks: slot }), undefined);
});

test('an unmet wait for any port outlasts a crash, but not the release', () => {
  const slot = [backend({ hasListened: false }, ANY_PORT)];
  assert.deepEqual(backendWait(slot, { index: 1 }), ANY_PORT);
  assert.equal(backendWait(slot), undefined);
});

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { FallbackJudge } from '../../../swarmctl/service/progress/fallback.ts';
import { OutcomeFollower } from '../../../swarmctl/service/progress/outcome.ts';
import { FakeEngine } from './fake-engine.ts';
import { serviceOutcome } from './outcome-fixture.ts';
import { run } from './run.ts';
import { ARRIVAL, created, service, spec, task } from './service-fixture.ts';

let engine: FakeEngine;

before(async () => {
  engine = await FakeEngine.start();
});
after(() => engine.stop());

test('create waits until the service has converged, and says how it gets on', async () => {
  let polls = 0;
  const monitored = { ...service, ID: 'svc1', Spec: { ...spec, UpdateConfig: { Monitor: 1 } } };
  engine.serve({
    'POST /services/create': created,
    'GET /services/svc1': { json: monitored },
    'GET /tasks': () => {
      polls += 1;
      const running = task('a', 1, 'running');
      return { json: polls === 1 ? [running] : [running, task('b', 2, 'running')] };
    },
    'GET /nodes': { json: [{ ID: 'n1', Status: { State: 'ready' } }] },
  });
  const args = ['service', 'create', '--no-resolve-image', '--replicas', '2', 'nginx'];
  const { stdout, code } = await run(engine, args);
  const lines = stdout.split('\n').filter((line) => !line.startsWith('verify: Waiting'));
  assert.deepEqual(lines, [
    'svc1',
    'overall progress: 1 out of 2 tasks',
    'overall progress: 2 out of 2 tasks',
    'verify: Service svc1 converged',
    '',
  ]);
  assert.equal(code, 0);
  polls = 0;
  const quiet = await run(engine, ['service', 'create', '--quiet', ...args.slice(2)]);
  assert.deepEqual(quiet, { code, stdout: 'svc1\n', stderr: '' });
  assert.ok(polls > 1);
});

test('create tells how far the image is on each node, by the names of the nodes', async () => {
  const [n1, n2] = ['1', '2'].map((digit) => digit.repeat(25));
  const preparing = { ...task('a', 1, 'preparing', { Message: ARRIVAL }), NodeID: n1 };
  let polls = 0;
  engine.serve({
    'POST /services/create': created,
    'GET /services/svc1': { json: { ...service, Spec: { ...spec, UpdateConfig: { Monitor: 1 } } } },
    'GET /tasks': () => {
      polls += 1;
      const second = { ...task('b', 2, 'running'), NodeID: n2 };
      return {
        json: [polls <= 2 ? preparing : { ...task('a', 1, 'running'), NodeID: n1 }, second],
      };
    },
    'GET /nodes': {
      json: [n1, n2].map((ID, i) => ({
        ID,
        Spec: {},
        Description: { Hostname: `worker-${i + 1}` },
        Status: { State: 'ready' },
      })),
    },
  });
  const args = ['service', 'create', '--no-resolve-image', '--replicas', '2', 'nginx'];
  const { stdout } = await run(engine, args);
  assert.deepEqual(stdout.split('\n').slice(0, 4), [
    'svc1',
    'overall progress: 1 out of 2 tasks',
    '  web.1 on worker-1: preparing (212 of 480 MB, from worker-2)',
    'overall progress: 2 out of 2 tasks',
  ]);
});

test('an update that is paused is an error, also when nothing but errors is asked for', async () => {
  const paused = { ...service, UpdateStatus: { State: 'paused', Message: 'task failed' } };
  engine.serve({
    'GET /services/web': { json: service },
    [`POST /services/${service.ID}/update`]: { json: {} },
    [`GET /services/${service.ID}`]: { json: paused },
    'GET /tasks': { json: [] },
    'GET /nodes': { json: [] },
  });
  for (const quiet of [[], ['--quiet']]) {
    assert.deepEqual(await run(engine, ['service', 'update', '--force', ...quiet, 'web']), {
      code: 1,
      stdout: 'web\n',
      stderr: 'service update paused: task failed\n',
    });
  }
});

test('a ready task that crashes during the verification is not reported as converged', async () => {
  const ready = (id: string) => task(id, 1, 'running', { ContainerStatus: { Ready: true } });
  const polls = [[ready('a')], [task('a', 1, 'failed')], [task('a', 1, 'failed'), ready('b')]];
  const single = { ...service, Spec: { ...spec, Mode: { Replicated: { Replicas: 1 } } } };
  engine.serve({
    'POST /services/create': created,
    // Ends the command, which would go on waiting.
    'GET /services/svc1': () =>
      polls.length > 0 ? { json: single } : { status: 404, json: { message: 'removed' } },
    'GET /tasks': () => ({ json: polls.shift() }),
    'GET /nodes': { json: [{ ID: 'n1', Status: { State: 'ready' } }] },
    'GET /findings': () => ({ json: { stableAfterMs: polls.length > 0 ? 2_000 : 5_000 } }),
  });
  const { stdout, code } = await run(engine, ['service', 'create', '--no-resolve-image', 'nginx']);
  assert.deepEqual(stdout.match(/^verify: .*/gm), [
    'verify: Waiting 2 seconds to verify that tasks are stable...',
    'verify: Detected task failure',
    'verify: Waiting 5 seconds to verify that tasks are stable...',
  ]);
  assert.equal(code, 1);
});

test('a task that was meant to end has converged, also on an older daemon', async () => {
  const TaskTemplate = { ...spec.TaskTemplate, RestartPolicy: { Condition: 'none' } };
  const Spec = { ...spec, TaskTemplate, Mode: { Replicated: { Replicas: 1 } } };
  engine.serve({
    'POST /services/create': created,
    'GET /services/svc1': { json: { ...service, Spec } },
    'GET /tasks': { json: [{ ...task('a', 1, 'complete'), DesiredState: 'shutdown' }] },
  });
  const { stdout } = await run(engine, ['service', 'create', '--no-resolve-image', 'nginx']);
  assert.match(stdout, /1 out of 1 tasks\nverify: Service svc1 converged/);
});

test('the brief runs of a crashing task do not renew its grace', async () => {
  const failing = serviceOutcome('web', { state: 'failed', reason: 'tasks-failing', graceMs: 30 });
  const answers = [
    failing,
    serviceOutcome('web', { state: 'pending', reason: 'verifying' }),
    failing,
  ];
  const paths: string[] = [];
  const get = async <T>(path: string) =>
    ({ since: 'then', services: [answers[paths.push(path) - 1]] }) as T;
  const follower = new OutcomeFollower({ get }, { since: 'now' });
  for (const now of [0, 20, 30]) assert.equal((await follower.next(now))[0]?.isFinal, now === 30);
  assert.deepEqual(paths.slice(0, 2), ['/outcome?since=now', '/outcome?since=then']);
});

/** Judges one service of a daemon before 0.5.0. */
function fallbackFor(web: object, tasks: readonly object[], findings: readonly object[] = []) {
  const get = async <T>(path: string) => {
    if (path.startsWith('/services')) return web as T;
    return (path.startsWith('/tasks') ? tasks : { findings }) as T;
  };
  const judge = new FallbackJudge({ get });
  return async () => (await judge.read({ services: ['web'], release: true, since: 'now' }, 0))[0];
}

test('with an older daemon, only failures after the first poll count', async () => {
  const failedAt = (UpdatedAt: string) => ({
    ID: 't1',
    Slot: 1,
    DesiredState: 'shutdown',
    Status: { State: 'failed' },
    UpdatedAt,
  });
  const tasks = [failedAt('2026-01-01T00:00:00Z')];
  const crash = { kind: 'crash-loop', severity: 'error', task: { id: 't1' } };
  const poll = fallbackFor({ ID: 'svc1', Spec: {} }, tasks, [crash]);
  assert.equal((await poll())?.state, 'pending');
  tasks[0] = failedAt('2026-01-01T00:00:05Z');
  assert.equal((await poll())?.state, 'failed');
});

test('with an older daemon, an exit with 0 does not end an update at once', async () => {
  const Spec = { TaskTemplate: { RestartPolicy: { Condition: 'on-failure' } } };
  const web = { ID: 'svc1', Spec, UpdateStatus: { State: 'updating' } };
  const poll = fallbackFor(web, [
    { ID: 't1', Slot: 1, DesiredState: 'shutdown', Status: { State: 'complete' } },
  ]);
  assert.equal((await poll())?.state, 'pending');
  web.UpdateStatus.State = 'completed';
  assert.equal((await poll())?.reason, 'completed');
});

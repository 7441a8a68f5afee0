import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { VOLUME_POLICY_LABEL } from '../../../../common/data/volume-policy.ts';
import { isLive } from '../../../../manager/model/services/job-exclusion.ts';
import { CreateOneOffRequest } from '../../../../proto/gen/swarm/control.ts';
import type { StackService } from '../../../../proto/gen/swarm/stacks.ts';
import { StackBench } from './bench.ts';
import { BIND, mount, NFS, service } from './models.ts';

const DATA = { volume: 'app_data' };
const SECOND_WRITER = /would start a second writer of/;

async function deployed(t: TestContext, ...services: StackService[]) {
  const bench = await StackBench.start(t);
  await bench.deploy(services);
  const { plane } = bench;
  const idOf = (key: string) => bench.service(key)?.id ?? '';
  const settle = () => plane.run(10_000);
  return {
    bench,
    settle,
    running: (key: string) => plane.running(idOf(key)),
    errors: (key: string) =>
      plane.store
        .view((tx) => tx.find('task', { serviceId: idOf(key) }).filter(isLive))
        .map(({ status }) => status?.err)
        .join(),
    act: (action: 'stop' | 'start' | 'restart', key: string) =>
      plane.control[`${action}Service`]({ serviceId: idOf(key) }),
    /** Resolves with a function that lets the job's command exit. */
    async run(key: string, ...args: string[]) {
      const request = { serviceId: idOf(key), args, isDetached: true };
      const job = await plane.control.createOneOff(CreateOneOffRequest.fromPartial(request));
      return async () => {
        const [task] = plane.store.view((tx) =>
          tx.find('task', { serviceId: job.service?.id ?? '' }),
        );
        plane.nodes.find(({ id }) => id === task?.nodeId)?.engine.exit(task?.id ?? '', 0);
        await settle();
      };
    },
  };
}

test("a service's own command is refused beside a writer of its local data", async (t) => {
  const { run } = await deployed(
    t,
    service('db', DATA),
    service('twin', { ...DATA, image: 'db:2', replicas: 0 }),
    service('tool', { ...DATA, replicas: 0 }),
    service('bind', { mounts: [BIND] }),
    service('agent', { volume: 'state', spec: { mode: { $case: 'global', global: {} } } }),
    service('reader', { mounts: [mount('app_data', { readonly: true }), NFS] }),
    service('web'),
  );
  for (const key of ['db', 'twin', 'bind', 'agent'])
    await assert.rejects(run(key), SECOND_WRITER, key);
  for (const key of ['tool', 'reader', 'web']) await run(key);
  await run('db', 'psql');
  await run('db', 'psql');
});

test('a start waits for every job that began while the service was stopped', async (t) => {
  const { bench, act, run, running, errors, settle } = await deployed(t, service('db', DATA));
  await act('stop', 'db');
  const endFirst = await run('db', 'repair');
  await assert.rejects(run('db'), /beside the one-off job app_db-run-/);
  await act('start', 'db');
  await settle();
  const endSecond = await run('db', 'inspect');
  await bench.plane.newLeader();
  await settle();
  assert.match(errors('db'), /^volume app_data is in use by the one-off jobs app_db-run-\w+, app/);
  await endFirst();
  assert.equal(running('db'), 0);
  await endSecond();
  assert.equal(running('db'), 1);
});

test('a deploy waits longer for a job than for a node', async (t) => {
  const { bench, act, run, running } = await deployed(t, service('db', DATA));
  await act('stop', 'db');
  const end = await run('db');
  await bench.submit([service('db', { ...DATA, image: 'db:2' })]);
  await bench.plane.run(200_000);
  assert.deepEqual([running('db'), (await bench.status())?.State], [0, 'deploying']);
  await end();
  await bench.settle();
  assert.equal(await bench.state(), 'deployed 2');
});

test("a scale-up waits for another service's job, rather than start empty elsewhere", async (t) => {
  const volumeOptions = { labels: { [VOLUME_POLICY_LABEL]: 'prefer' } };
  const mounts = [mount('app_data', { volumeOptions })];
  const { bench, run, running, settle } = await deployed(
    t,
    service('db', { mounts }),
    service('tool', { mounts, replicas: 0 }),
  );
  const scale = async (replicas: number) => {
    const mode = { $case: 'replicated', replicated: { replicas } } as const;
    await bench.update('db', (spec) => ({ ...spec, mode }));
    await settle();
  };
  await scale(0);
  const end = await run('tool');
  await scale(1);
  assert.equal(running('db'), 0);
  await end();
  assert.equal(running('db'), 1);
});

test('a job that began beside a service delays neither its restart nor its steps', async (t) => {
  const db = (image: string) => service('db', { ...DATA, image, preStart: ['done'] });
  const { bench, act, run, running, settle } = await deployed(t, db('db'));
  await run('db', 'psql');
  await act('restart', 'db');
  await settle();
  assert.equal(running('db'), 1);
  await bench.deploy([db('db:2')]);
  assert.equal(await bench.state(), 'deployed 2');
});

test('a job that races with a start never runs beside it', async (t) => {
  const { act, run, running, settle, bench } = await deployed(t, service('db', DATA));
  for (const delayMs of [0, 1, 5, 20, 100, 500]) {
    await act('stop', 'db');
    await settle();
    await act('start', 'db');
    if (delayMs > 0) await bench.plane.run(delayMs);
    const end = await run('db').catch((error: Error) => assert.match(error.message, SECOND_WRITER));
    await settle();
    assert.equal(running('db'), end ? 0 : 1, `after ${delayMs} ms`);
    await end?.();
  }
});

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Caller } from '../../../../common/api/access/roles.ts';
import type {
  NetworkRow,
  StateMessage,
  Table,
  UsageMessage,
} from '../../../../common/api/dashboard.ts';
import type { NodeUsage } from '../../../../common/api/health/usage.ts';
import { unhealthyText } from '../../../../common/workloads/tasks/errors.ts';
import { DataPath, EncryptionStage } from '../../../../proto/gen/swarm/data_path.ts';
import { Task } from '../../../../proto/gen/swarm/objects.ts';
import { NodeRole, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { watchFindings } from '../../../../swarmd/dashboard/state/findings.ts';
import { PageStream } from '../../../../swarmd/dashboard/state/page-stream.ts';
import { serializerFor } from '../../../../swarmd/dashboard/state/serializer.ts';
import { SharedFeed } from '../../../../swarmd/dashboard/state/shared-feed.ts';
import { sampleUsage } from '../../../../swarmd/dashboard/state/usage.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { addNode, apiBench, NODE_ID } from '../api/bench.ts';

const ROOT: Caller = { Name: 'root', Role: 'admin', Via: 'socket' };

const SECRET = 'canary';

/** The stream of a swarm with the service `web`, of which one of two tasks runs. */
async function streamBench(t: TestContext, caller: Caller = ROOT) {
  const bench = await apiBench();
  const { manager, control } = bench;
  const clock = new VirtualClock(Date.now());
  const { json } = await bench.call('POST', '/services/create', {
    Name: 'web',
    Labels: { 'com.docker.stack.namespace': 'shop' },
    Mode: { Replicated: { Replicas: 2 } },
    TaskTemplate: { ContainerSpec: { Image: 'web:1', Env: [`PASSWORD=${SECRET}`] } },
  });
  const serviceId: string = json.ID;
  const putTask = (id: string, state: TaskState, err = '') =>
    control.store.update((tx) => {
      const { spec, specVersion } = tx.get('service', serviceId)!;
      const old = tx.get('task', id);
      const fields = {
        id,
        serviceId,
        specVersion,
        slot: 1,
        nodeId: NODE_ID,
        status: { state, err },
      };
      const task = Task.fromPartial({
        ...fields,
        spec: spec?.task,
        desiredState: TaskState.RUNNING,
      });
      if (old) tx.update('task', { ...task, meta: old.meta });
      else tx.create('task', task);
    });
  await putTask('t1', TaskState.RUNNING);

  const sampled: string[] = [];
  const readUsage = async (nodeId: string) => {
    sampled.push(nodeId);
    if (nodeId !== NODE_ID) return new Promise<never>(() => {});
    const usage = { atSeconds: clock.now() / 1000, cpuSeconds: clock.now() / 2000, memoryBytes: 7 };
    const containers = [serviceId, 'other'].map((id) => ({
      ...usage,
      id,
      task: { id: `of ${id}`, serviceId: id },
    }));
    return { ...usage, containers } as unknown as NodeUsage;
  };
  const messages: StateMessage[] = [];
  const reader = { ready: Promise.resolve() };
  const components = { manager, clock, readUsage, watches: () => [page.watch] };
  const page: PageStream = new PageStream({
    manager,
    clock,
    findings: new SharedFeed((publish, signal) => watchFindings(components, publish, signal)),
    usage: new SharedFeed((publish, signal) => sampleUsage(components, publish, signal)),
    serialize: serializerFor(caller),
    async send(message) {
      messages.push(JSON.parse(message));
      await reader.ready;
    },
  });
  const ended = assert.rejects(page.run(), /closed/);
  const close = () => {
    page.end(new Error('closed'));
    return ended;
  };
  t.after(close);
  await clock.advance(1000);
  const rows = (table: Table) =>
    messages.flatMap((one) => (one.type === 'rows' && one.table === table ? [one.rows] : []));
  return { bench, clock, page, messages, reader, sampled, serviceId, putTask, rows, close };
}

test('findings come first, then the snapshot, and then nothing while nothing changes', async (t) => {
  const { clock, messages, rows, serviceId } = await streamBench(t);
  await clock.advance(20_000);
  const kinds = messages.map((one) => (one.type === 'rows' ? one.table : one.type));
  assert.deepEqual(
    kinds.filter((kind) => kind !== 'networks'),
    ['findings', 'nodes', 'services', 'stacks', 'tasks', 'synced'],
  );
  assert.match(
    JSON.stringify(rows('services')[0]?.[serviceId]),
    /"stack":"shop".*"running":1,"desired":2,.*"upToDate":1/,
  );
});

test('a slow page gets one row for many changes, and removals', async (t) => {
  const { bench, clock, messages, putTask, reader, rows, serviceId } = await streamBench(t);
  let resume = () => {};
  reader.ready = new Promise((resolve) => {
    resume = resolve;
  });
  messages.length = 0;
  for (let i = 0; i < 20; i++) {
    await putTask('t1', TaskState.FAILED, `error ${i}`);
    await clock.advance(300);
  }
  assert.equal(messages.length, 1);
  resume();
  await clock.advance(1000);
  assert.ok(rows('tasks').length <= 2, `${rows('tasks').length} messages`);
  assert.match(JSON.stringify(rows('tasks').at(-1)), /error 19/);
  await bench.call('DELETE', '/services/web');
  await clock.advance(1000);
  assert.deepEqual(rows('services').at(-1), { [serviceId]: null });
  assert.deepEqual(rows('stacks').at(-1), { shop: null });
});

test("a viewer gets neither environment values nor a health check's output", async (t) => {
  for (const Role of ['viewer', 'operator'] as const) {
    const { clock, messages, putTask } = await streamBench(t, { ...ROOT, Role });
    assert.doesNotMatch(JSON.stringify(messages), new RegExp(SECRET));
    await putTask('t1', TaskState.FAILED, unhealthyText({ exitCode: 1, output: SECRET }));
    await clock.advance(1000);
    assert.match(JSON.stringify(messages), /unhealthy container/);
    assert.equal(JSON.stringify(messages).includes(SECRET), Role === 'operator');
  }
});

test('usage is sampled only while watched, and a silent node delays no other', async (t) => {
  const { bench, clock, messages, page, sampled, serviceId } = await streamBench(t);
  await addNode(bench.control, 'silent', 'host2', NodeRole.WORKER);
  const usage = () => messages.filter((one): one is UsageMessage => one.type === 'usage');
  assert.equal(sampled.length, 0);
  page.setWatch({ nodes: true });
  await clock.advance(500);
  assert.deepEqual(
    usage().map(({ nodeId }) => nodeId),
    [NODE_ID],
  );
  page.setWatch({ serviceId });
  sampled.length = 0;
  await clock.advance(2000);
  assert.deepEqual(sampled, [NODE_ID]);
  assert.equal(usage().find(({ error }) => error)?.error, 'node host2 is not responding');
  assert.deepEqual(usage().findLast(({ node }) => node)?.tasks, {
    [`of ${serviceId}`]: { cpu: 0.5, memoryBytes: 7 },
  });
  page.setWatch({});
  await clock.advance(10_000);
  assert.equal(sampled.length, 1);
});

test('a closed page leaves no timer, also after further commits', async (t) => {
  const { clock, close, page, putTask } = await streamBench(t);
  page.setWatch({ nodes: true });
  await clock.advance(500);
  await close();
  await putTask('t2', TaskState.RUNNING);
  await clock.advance(0);
  assert.equal(clock.pending, 0);
});

test("a page that lists services gets each one's memory", async (t) => {
  const { clock, messages, page, serviceId } = await streamBench(t);
  const memory = () => messages.findLast((one) => one.type === 'usage')?.memory;
  page.setWatch({ nodes: true });
  await clock.advance(500);
  assert.equal(memory(), undefined);
  page.setWatch({ nodes: true, memory: true });
  await clock.advance(2000);
  assert.deepEqual(memory(), { [serviceId]: 7, other: 7 });
});

test('an open page sees the networks become encrypted with the data path', async (t) => {
  const { bench, clock, rows } = await streamBench(t);
  const { json } = await bench.call('POST', '/networks/create', { Name: 'app', Driver: 'overlay' });
  const isEncrypted = async () => {
    await clock.advance(1000);
    const row = rows('networks').findLast((some) => some[json.Id])?.[json.Id];
    return (row as NetworkRow).isEncrypted;
  };
  assert.equal(await isEncrypted(), false);
  await bench.control.store.update((tx) => {
    const [cluster] = tx.all('cluster');
    const dataPath = DataPath.fromPartial({ mode: { encryption: EncryptionStage.ON } });
    tx.update('cluster', { ...cluster!, dataPath });
  });
  assert.equal(await isEncrypted(), true);
});

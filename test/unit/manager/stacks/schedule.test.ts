import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import { Node } from '../../../../proto/gen/swarm/objects.ts';
import type { StackService } from '../../../../proto/gen/swarm/stacks.ts';
import { deployRequestFromApi } from '../../../../swarmd/api/convert/stacks/stack-request.ts';
import { StackBench } from './bench.ts';
import { mount, type RequestInit, service } from './models.ts';

const cpus = (count: number, ...constraints: string[]) => ({
  task: { resources: { reservations: { nanoCpus: count * 1e9 } }, placement: { constraints } },
});
const dbOn = (...nodeIds: string[]) => ({ homes: [{ service: 'app_db', nodeIds }] });
const DB = service('db', { volume: 'data', ...cpus(1.5) });
const GLOBAL = { spec: { mode: { $case: 'global', global: {} } } } as const;
const HOST_PORT = {
  spec: { endpoint: { ports: [{ targetPort: 80, publishedPort: 80, publishMode: 1 }] } },
};

/** The nodes n1, n2, … with these numbers of CPUs. */
async function cluster(t: TestContext, ...sizes: number[]) {
  const bench = await StackBench.start(t, sizes.length);
  const { plane } = bench;
  await plane.during(
    plane.store.batch([...sizes.entries()], (tx, [index, size]) => {
      const node = tx.get('node', `n${index + 1}`) as Node;
      const platform = { os: 'linux', architecture: 'amd64' };
      const description = {
        ...node.description,
        hostname: node.id,
        platform,
        resources: { nanoCpus: size * 1e9 },
      };
      tx.update('node', Node.fromPartial({ ...node, description }));
    }),
  );
  const ask = async (services: StackService[], schedule: RequestInit['schedule'] = {}) => {
    const plan = await bench.submit(services, { options: { dryRun: true }, schedule });
    assert.ok(plan.schedule);
    return plan.schedule.unschedulable.map((one) => `${one.service}: ${one.reason}`).join('\n');
  };
  return { bench, ask };
}

describe('the scheduling of a dry run', () => {
  it('places a service where its data will be, and stores nothing', async (t) => {
    const { ask, bench } = await cluster(t, 1, 4);
    assert.equal(
      await ask([DB], dbOn('n1')),
      'app_db: no suitable node (insufficient resources on 1 node): n1 (wanted 1.5 CPUs, found 1 CPUs free)',
    );
    assert.equal(await ask([DB], dbOn('n2')), '');
    assert.match(
      await ask([service('db', { replicas: 2, ...cpus(1.5) })], dbOn('n1', 'n2')),
      /n1 \(wanted/,
    );
    assert.deepEqual(
      [bench.stack, bench.plane.store.view((tx) => tx.count('claim'))],
      [undefined, 0],
    );
    assert.equal((await bench.submit([DB], { options: { dryRun: true } })).schedule, undefined);
  });

  it('applies the filters to all tasks together', async (t) => {
    const { ask } = await cluster(t, 1, 2);
    const gpu = { resource: { $case: 'discrete', discrete: { kind: 'gpu', value: 1 } } } as const;
    const cases: [StackService[], RegExp][] = [
      [[service('a', { replicas: 3, ...cpus(1) })], /^$/],
      [[service('a', { replicas: 3, ...cpus(1) }), service('b', cpus(1))], /^app_b: .*0 CPUs free/],
      [[service('a', { replicas: 3, ...HOST_PORT })], /host port 80/],
      [[service('a', { replicas: 3, task: { placement: { maxReplicas: 1 } } })], /max replicas/],
      [
        [
          service('a', {
            task: { placement: { platforms: [{ os: 'linux', architecture: 'arm64' }] } },
          }),
        ],
        /platform/,
      ],
      [[service('a', { task: { resources: { reservations: { generic: [gpu] } } } })], /1 gpu/],
      [[service('a', { ...GLOBAL, ...cpus(1.5) })], /n1 \(wanted 1.5/],
      [[service('a', { ...GLOBAL, ...cpus(1.5, 'node.id==n2') })], /^$/],
      [[service('a', { ...GLOBAL, ...cpus(1, 'node.id==n3') })], /constraints/],
      [[service('a', { replicas: 0, ...cpus(9) })], /^$/],
    ];
    for (const [services, expected] of cases) assert.match(await ask(services), expected);
  });

  it('keeps the services of a volume together', async (t) => {
    const { ask } = await cluster(t, 2, 2);
    const reader = service('reader', { mounts: [mount('data', { readonly: true })], ...cpus(1) });
    assert.match(await ask([reader, DB], dbOn('n1')), /^app_reader: .*0.5 CPUs free.*$/);
  });

  it('assumes the given labels, and refuses unknown names', async (t) => {
    const { ask } = await cluster(t, 1);
    const services = [service('db', cpus(1, 'node.labels.disk==ssd'))];
    assert.equal(
      await ask(services, { nodeLabels: [{ nodeId: 'n1', labels: { disk: 'ssd' } }] }),
      '',
    );
    assert.match(await ask(services), /constraints not satisfied/);
    await assert.rejects(ask(services, dbOn('n9')), /n9 not found/);
    await assert.rejects(ask([service('web')], dbOn('n1')), /no service app_db/);
  });

  it('counts the running tasks, except those that the plan replaces', async (t) => {
    const { ask, bench } = await cluster(t, 2);
    await bench.deploy([DB]);
    assert.equal(await ask([DB]), '');
    assert.equal(await ask([service('db', { volume: 'data', ...cpus(2) })]), '');
    assert.match(await ask([DB, service('web', cpus(1))]), /^app_web: .*0.5 CPUs free/);
  });

  it('reports an unchanged service whose task is pending', async (t) => {
    const { ask, bench } = await cluster(t, 1);
    await bench.deploy([DB], { options: { timeoutSeconds: 2 } });
    assert.match(await ask([DB]), /^app_db: /);
  });

  it('runs a job beside its dependencies, but before its dependents', async (t) => {
    const { ask } = await cluster(t, 3);
    const job = (count: number) =>
      service('job', { isJob: true, needs: { db: 'started' }, ...cpus(count) });
    const web = service('web', { needs: { job: 'completed' }, ...cpus(1.5) });
    assert.equal(await ask([DB, job(1.5), web]), '');
    assert.match(await ask([DB, job(2), web]), /^app_job: .*$/);
  });

  it("reports a service that may take the CPUs of a database's only node", async (t) => {
    const { ask } = await cluster(t, 2, 2);
    const beside = (web: Parameters<typeof service>[1]) =>
      ask([service('web', web), DB], dbOn('n1'));
    assert.match(
      await beside(cpus(1)),
      /^app_db: app_web may be scheduled first.*1 CPUs free.*node.hostname!=n1$/,
    );
    assert.equal(await beside(cpus(1, 'node.hostname!=n1')), '');
    assert.equal(await beside({ ...cpus(1), needs: { db: 'started' } }), '');
    assert.equal(await beside({ ...cpus(0.5), replicas: 2 }), '');
  });

  it('agrees with a rollout that loses this race', async (t) => {
    const { ask, bench } = await cluster(t, 2, 2);
    const services = [
      service('cache', { replicas: 2, ...cpus(1) }),
      service('db', { needs: { cache: 'started' }, ...cpus(1.5, 'node.id==n1') }),
    ];
    assert.match(await ask(services, dbOn('n1')), /^app_db: app_cache may be scheduled first/);
    await bench.deploy(services, { options: { timeoutSeconds: 20 } });
    assert.match(await bench.state(), /^failed.*insufficient resources/);
  });

  it('is decoded from the API only with DryRun', () => {
    const Schedule = { Homes: { app_db: ['n1'] }, NodeLabels: { n1: { Disk: 'ssd' } } };
    const decode = (DryRun: boolean) =>
      deployRequestFromApi('app', new JsonReader({ Spec: {}, Schedule, DryRun })).next().value;
    assert.deepEqual(decode(true)?.schedule, {
      ...dbOn('n1'),
      nodeLabels: [{ nodeId: 'n1', labels: { Disk: 'ssd' } }],
    });
    assert.throws(() => decode(false), /Schedule requires DryRun/);
  });
});

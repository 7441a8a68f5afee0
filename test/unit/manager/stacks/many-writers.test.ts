import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { VOLUME_POLICY_LABEL, WRITERS_LABEL } from '../../../../common/data/volume-policy.ts';
import { AUTOSCALE_LABEL, CANARY_LABEL } from '../../../../common/workloads/policies/labels.ts';
import { serviceWarnings } from '../../../../manager/admission/stored-problems.ts';
import type { Context } from '../../../../manager/health/findings/context.ts';
import { leftDataProblems } from '../../../../manager/health/findings/tasks/left-data.ts';
import { withReplicas } from '../../../../manager/model/services/autoscale.ts';
import { withContainer } from '../../../../manager/model/specs/specs.ts';
import { isRunnable, isRunning, mayBeRunning } from '../../../../manager/model/tasks/tasks.ts';
import { claimVolume } from '../../../../manager/model/volumes/claims.ts';
import { manyWriterMounts } from '../../../../manager/model/volumes/local-volumes.ts';
import { CanaryStatus_Phase as Phase } from '../../../../proto/gen/swarm/canary.ts';
import { CreateOneOffRequest } from '../../../../proto/gen/swarm/control.ts';
import { Mount } from '../../../../proto/gen/swarm/specs.ts';
import type { StackService } from '../../../../proto/gen/swarm/stacks.ts';
import { CanaryBench, MANUAL, type WebInit, web } from '../workloads/canary/bench.ts';
import { StackBench } from './bench.ts';
import { type MountInit, mount, NFS, type ServiceInit, service } from './models.ts';

const LABELS = { [WRITERS_LABEL]: 'many' };
const labelled = (labels: Record<string, string>, init: MountInit = {}) => ({
  mounts: [mount('up', { ...init, volumeOptions: { ...init.volumeOptions, labels } })],
});
const MANY = labelled(LABELS);
const ONE = labelled({});
const REMEDY = /x-writers: many.*swarm.volume.writers=many.*not for a database's directory/;
const DRY_RUN = { options: { dryRun: true } };
const routed = (init: WebInit) => web({ policy: '', replicas: 1, ...init });
const on = (node: string) => ({ task: { placement: { constraints: [`node.id==${node}`] } } });

async function deployed(t: TestContext, ...services: StackService[]) {
  const bench = await StackBench.start(t, 3);
  const { plane } = bench;
  if (services.length > 0) await bench.deploy(services);
  const tasks = () => plane.store.view((tx) => [...tx.all('task')]);
  const serving = () => tasks().filter((task) => isRunnable(task) && isRunning(task));
  return {
    bench,
    plane,
    serving,
    nodes: () => [...new Set(bench.started.map(({ nodeId }) => nodeId))],
    /** The fewest tasks that served, and the most that had a container, during `action`. */
    async range(action: () => Promise<unknown>) {
      const range = { min: Infinity, max: 0 };
      const stop = plane.store.subscribe(() => {
        range.min = Math.min(range.min, serving().length);
        range.max = Math.max(range.max, tasks().filter(isRunning).filter(mayBeRunning).length);
      });
      await action().finally(stop);
      return range;
    },
    create: (key: string, init: ServiceInit) =>
      plane.during(
        plane.control.createService({ spec: service(key, { networks: [], ...init }).spec }),
      ),
  };
}

/** Matches the message and the hint. */
function refuses(request: Promise<unknown>, pattern: RegExp): Promise<void> {
  return assert.rejects(request, (error: Error & { hint?: string }) => {
    assert.match(`${error.message} ${error.hint}`, pattern);
    assert.doesNotMatch(`${error.hint}`, /policy=any|"any"/);
    return true;
  });
}

test('replicas, other services, steps and one-off jobs all run on the one copy', async (t) => {
  const { bench, plane, nodes, serving } = await deployed(
    t,
    routed({ ...MANY, replicas: 3, preStart: ['done'] }),
    service('nginx', { ...labelled(LABELS, { readonly: true }), replicas: 2 }),
  );
  await bench.update('web', (spec) => withReplicas(spec, 5));
  const request = { serviceId: bench.service('web')?.id ?? '', isDetached: true };
  await plane.control.createOneOff(CreateOneOffRequest.fromPartial(request));
  await bench.until(() => serving().length === 8);
  assert.equal(nodes().length, 1);
});

test('deploys and rollbacks start first, and turning it on restarts nothing', async (t) => {
  const { bench, range } = await deployed(t, routed({ ...ONE, preStart: ['done'] }));
  const deploy = (image: string) => bench.deploy([routed({ ...MANY, image, preStart: ['done'] })]);
  assert.deepEqual(await deploy('v1'), ['update app_web']);
  assert.deepEqual(bench.images, ['done', 'v1']);
  assert.equal((await range(() => deploy('v2'))).min, 1);
  assert.deepEqual(await range(() => bench.rollback()), { min: 1, max: 2 });
  assert.equal(bench.image('web'), 'v1');
});

test('a release that turns it on starts first, and one that turns it off stops first', async (t) => {
  const { bench, range } = await deployed(t, routed(ONE));
  assert.equal((await range(() => bench.deploy([routed({ ...MANY, image: 'v2' })]))).min, 1);
  const off = () => bench.deploy([routed({ ...ONE, image: 'v3' })]);
  assert.deepEqual(await range(off), { min: 0, max: 1 });
});

test('a rollback to a revision without it keeps it, unless that revision cannot have it', async (t) => {
  const stopFirst = { update: { order: 0 } };
  const { bench, plane, range } = await deployed(t, routed({ ...ONE, spec: stopFirst }));
  const startFirst = { update: { order: 1 } };
  await bench.deploy([routed({ ...MANY, image: 'v2', spec: startFirst })]);
  assert.deepEqual(await range(() => bench.rollback(1)), { min: 1, max: 2 });
  assert.equal(bench.image('web'), 'v1');

  await bench.deploy([routed(labelled({ [VOLUME_POLICY_LABEL]: 'any' }))]);
  await bench.deploy([routed(MANY)]);
  await bench.rollback();
  const [{ spec } = {}] = plane.store.view((tx) => [...tx.all('service')]);
  assert.deepEqual(manyWriterMounts(spec?.task), []);
});

test('replicas that would serve clients from separate copies are refused', async (t) => {
  const { bench, serving } = await deployed(t, routed(ONE));
  const split = /would serve clients without the data.*x-writers: many.*policy=prefer/;
  await refuses(
    bench.update('web', (spec) => withReplicas(spec, 2)),
    split,
  );
  await refuses(bench.submit([routed({ ...ONE, replicas: 2 })]), split);
  await refuses(bench.submit([service('web', { ...ONE, replicas: 2, port: 8080 })]), split);
  await bench.deploy([routed({ ...labelled({ [VOLUME_POLICY_LABEL]: 'prefer' }), replicas: 2 })]);
  assert.equal(serving().length, 2);
});

test('replicas that serve clients from separate copies are a finding', async (t) => {
  const { bench, plane, serving } = await deployed(t, service('web', ONE));
  await bench.update('web', (spec) => withReplicas(spec, 2));
  await bench.deploy([routed({ ...ONE, replicas: 2 })]);
  await bench.until(() => serving().length === 2);
  const problems = plane.store.view((tx) =>
    [...tx.all('service')].flatMap((one) => leftDataProblems({ tx } as Context, one)),
  );
  assert.deepEqual(
    problems.map(({ task, severity }) => [task.slot, severity]),
    [[2, 'warning']],
  );
});

test('turning it off is refused with several replicas, and ends a count that the file lacks', async (t) => {
  const { bench, serving } = await deployed(t, service('web', ONE));
  await bench.deploy([service('web', MANY)]);
  await bench.update('web', (spec) => withReplicas(spec, 3));
  await bench.until(() => serving().length === 3);
  const mounts = ONE.mounts.map((one) => Mount.fromPartial(one));
  const lose = /would lose "x-writers: many".*up to 3 replicas/;
  await refuses(
    bench.update('web', (spec) => withContainer(spec, { mounts })),
    lose,
  );
  await refuses(bench.submit([service('web', { ...ONE, replicas: 3 })]), lose);
  await bench.deploy([service('web', ONE)]);
  await bench.until(() => serving().length === 1);
});

test('separate copies must be given up before it is turned on', async (t) => {
  const { bench, plane, serving } = await deployed(t, service('web', { ...ONE, replicas: 2 }));
  const many = [service('web', { ...MANY, replicas: 2 })];
  await refuses(bench.submit(many), /separate copies, on .*volume release NODE\/up/);
  const [home, other] = serving()
    .sort((a, b) => a.slot - b.slot)
    .map(({ nodeId }) => nodeId);
  await bench.deploy([service('web', { ...ONE, replicas: 1 })]);
  await plane.run(20_000);
  await refuses(bench.submit(many), /separate copies/);
  await plane.during(plane.control.releaseVolume({ volume: 'up', nodeId: other ?? '' }));
  await bench.deploy(many);
  assert.deepEqual(
    serving().map(({ nodeId }) => nodeId),
    [home, home],
  );
});

test('writers whose records disagree wait until a user adopts a copy', async (t) => {
  const { bench, plane, nodes, serving } = await deployed(t, service('web', MANY));
  const [home = ''] = nodes();
  const other = { volume: 'up', nodeId: home === 'n1' ? 'n2' : 'n1' };
  await plane.store.update((tx) => claimVolume(tx, other, [{ service: 'app_web', slot: 2 }]));
  await bench.update('web', (spec) => withReplicas(spec, 2));
  await plane.run(10_000);
  assert.equal(serving().length, 1);
  await plane.during(plane.control.adoptVolume({ volume: 'up', nodeId: home }));
  await bench.until(() => serving().length === 2);
  assert.deepEqual(nodes(), [home]);
});

test('a canary runs beside the stable version, on its node', async (t) => {
  const bench = await CanaryBench.start(t, MANY);
  await bench.release('v2', Phase.MEASURING);
  assert.equal(bench.running, 'v1 v1 v2*');
  await bench.settle();
  assert.equal(bench.running, 'v2 v2');
  assert.equal(new Set(bench.stack.started.map(({ nodeId }) => nodeId)).size, 1);
});

test('a failed canary that turned it on leaves one writer, whatever the count by then', async (t) => {
  const bench = await CanaryBench.start(t, { ...ONE, policy: '', replicas: 1 });
  await bench.stack.update('web', (spec) => ({
    ...withContainer(spec, {
      image: 'v2',
      mounts: MANY.mounts.map((one) => Mount.fromPartial(one)),
    }),
    annotations: {
      name: 'app_web',
      indices: [],
      labels: { ...spec.annotations?.labels, [CANARY_LABEL]: MANUAL },
    },
  }));
  await bench.reach(Phase.MEASURING);
  await bench.scale(3);
  await bench.untilRunning('v1 v1 v1 v2*');
  await bench.fail();
  await bench.plane.run(20_000);
  assert.equal(bench.running, 'v1');
});

test('a renamed service starts before the old one is pruned', async (t) => {
  const { bench, range } = await deployed(t, service('old', MANY));
  assert.equal((await range(() => bench.deploy([service('new', MANY)], { prune: true }))).min, 1);
});

test('what cannot work is refused, and a refusal for one writer names the remedy', async (t) => {
  const { bench } = await deployed(t);
  const autoscaled = { labels: { [AUTOSCALE_LABEL]: 'min=0,max=4,rps=10' } };
  const canary = { policy: 'steps=10,interval=10s' };
  const limited = { task: { placement: { maxReplicas: 2 } } };
  const spread = {
    preferences: [
      { preference: { $case: 'spread' as const, spread: { spreadDescriptor: 'node.id' } } },
    ],
  };
  const postgres = { target: '/var/lib/postgresql/data' };
  const cases: [RegExp, ...StackService[]][] = [
    [REMEDY, routed({ ...ONE, ...canary })],
    [REMEDY, routed({ ...ONE, ...autoscaled })],
    [REMEDY, routed({ ...labelled({ 'swarm.volume.standby': '1m' }), replicas: 2 })],
    [/database's directory must have one writer/, routed({ ...labelled({}, postgres), ...canary })],
    [/corrupt this database/, routed(labelled(LABELS, postgres))],
    [/must be one or many/, routed(labelled({ [WRITERS_LABEL]: '2' }))],
    [/requires a named volume/, routed(labelled(LABELS, { source: '' }))],
    [/same for all tasks/, routed(labelled(LABELS, { source: 'up{{.Task.Slot}}' }))],
    [/remove that policy/, routed(labelled({ ...LABELS, [VOLUME_POLICY_LABEL]: 'prefer' }))],
    [
      /a global service/,
      service('a', { ...MANY, spec: { mode: { $case: 'global', global: {} } } }),
    ],
    [/needs 3 tasks there, and max/, routed({ ...MANY, ...limited, replicas: 3 })],
    [/needs 4 tasks there/, routed({ ...MANY, ...limited, ...autoscaled })],
    [/3 tasks there with a canary/, routed({ ...MANY, ...limited, ...canary, replicas: 2 })],
    [/cannot spread/, routed({ ...MANY, task: { placement: spread } })],
    [
      /port 80 in host mode/,
      service('a', {
        ...MANY,
        replicas: 2,
        spec: { endpoint: { ports: [{ targetPort: 80, publishedPort: 80, publishMode: 1 }] } },
      }),
    ],
    [
      /different nodes/,
      service('a', { ...MANY, ...on('n1') }),
      service('b', { ...MANY, ...on('n2') }),
    ],
    [
      /with "x-writers: one"/,
      service('a', MANY),
      service('b', labelled({ [WRITERS_LABEL]: 'one' })),
    ],
  ];
  for (const [pattern, ...services] of cases)
    await refuses(bench.submit(services, DRY_RUN), pattern);
  await bench.submit([routed({ ...MANY, ...autoscaled, ...canary })], DRY_RUN);
  await bench.submit([routed({ ...labelled(LABELS, NFS), task: { placement: spread } })], DRY_RUN);
  const { warnings } = await bench.submit([routed({ ...MANY, ...limited, replicas: 2 })], DRY_RUN);
  assert.match(warnings.join(), /max_replicas_per_node leaves no place/);
});

test('a service without the label joins the one copy, or is refused', async (t) => {
  const { bench, plane, create, nodes, serving } = await deployed(t, service('web', MANY));
  const prefers = labelled({ [VOLUME_POLICY_LABEL]: 'prefer' });
  await refuses(create('stray', prefers), /app_stray would use separate copies/);
  const warningsOf = async (key: string, init: ServiceInit) => {
    const { service: created } = await create(key, init);
    return plane.store.view((tx) => serviceWarnings(tx, created?.spec)).join();
  };
  assert.equal(await warningsOf('agreeing', MANY), '');
  assert.match(await warningsOf('silent', { ...ONE, replicas: 3 }), REMEDY);
  await bench.until(() => serving().length === 5);
  assert.equal(nodes().length, 1);
});

test('the plan names the setting, or why a routed service stops first', async (t) => {
  const { bench } = await deployed(t, routed(ONE));
  const noteOf = async (init: WebInit) =>
    (await bench.submit([routed(init)], DRY_RUN)).data[0]?.note ?? '';
  assert.equal(await noteOf(ONE), '');
  assert.match(await noteOf({ ...ONE, image: 'v2' }), /stop the old task first/);
  assert.match(await noteOf({ ...ONE, image: 'v2' }), REMEDY);
  assert.match(await noteOf(MANY), /^x-writers: many/);
  assert.match(await noteOf({ ...ONE, image: 'v2', route: '', port: 8080 }), REMEDY);
  const pinned = labelled({ [VOLUME_POLICY_LABEL]: 'pin' });
  const { data } = await bench.submit([routed({ ...pinned, replicas: 2 })], DRY_RUN);
  assert.match(
    data.map(({ note }) => note).join(),
    /do not see each other's files.*x-writers: many/,
  );
});

for (const [kind, source] of Object.entries({ slot: '', templated: 'up{{.Task.Slot}}' })) {
  test(`the remedy for a ${kind} volume keeps its data, with replicas and after a rollback`, async (t) => {
    const own = labelled({}, { source });
    const { bench, plane, nodes, serving } = await deployed(t, routed(own));
    const { data } = await bench.submit([routed({ ...own, image: 'v2' })], DRY_RUN);
    const name = /"name: (.*?)"/.exec(data[0]?.note ?? '')?.[1] ?? assert.fail('names no volume');
    const volumes = () => plane.nodes.flatMap((node) => [...node.volumes.contents.keys()]);
    assert.deepEqual(volumes(), [name]);

    const shared = routed({ ...labelled(LABELS, { source: name }), replicas: 3 });
    assert.deepEqual((await bench.submit([shared])).warnings, []);
    await bench.settle();
    assert.deepEqual([await bench.state(), serving().length], ['deployed 2', 3]);
    await bench.rollback();
    assert.deepEqual([await bench.state(), serving().length], ['rolled-back 3', 1]);
    assert.deepEqual([volumes(), nodes().length], [[name], 1]);
  });
}

test('a deploy warns of an empty volume in place of data, and its remedy brings the data back', async (t) => {
  const { bench, nodes, serving } = await deployed(t, routed(labelled({}, { source: '' })));
  const [home] = nodes();
  const warningsOf = async (source: string) => {
    const { warnings } = await bench.submit([routed(labelled(LABELS, { source }))]);
    await bench.settle();
    return warnings.join();
  };
  const warning = await warningsOf('up');
  const pattern = /\/up gets the new, empty volume up\. .* volume (app_web\.1-\S+) on .*"name: \1"/;
  const name = pattern.exec(warning)?.[1] ?? assert.fail(`unexpected warning: ${warning}`);
  assert.equal(await warningsOf('up'), '');
  assert.match(await warningsOf('renamed'), /empty volume renamed.*"name: up"/);
  assert.equal(await warningsOf(name), '');
  assert.deepEqual([await bench.state(), serving()[0]?.nodeId], ['deployed 4', home]);
});

test('it requires feature level 4 on all nodes', async (t) => {
  const { plane, create } = await deployed(t);
  await plane.store.update((tx) => {
    const node = tx.get('node', 'n3');
    if (!node?.description?.engine) return assert.fail('no description');
    const engine = { ...node.description.engine, engineVersion: '0.3.0' };
    tx.update('node', { ...node, description: { ...node.description, engine, featureLevel: 3 } });
  });
  await refuses(create('web', MANY), /many writers requires feature level 4/);
});

test('a file without a count returns to one replica when its slot volume is no longer shared', async (t) => {
  const first = { ...routed(labelled({}, { source: '' })), keepsReplicas: true };
  const { bench, plane, serving } = await deployed(t, first);
  const volumes = () => plane.nodes.flatMap((node) => [...node.volumes.contents.keys()]);
  const [source = ''] = volumes();
  await bench.deploy([routed({ ...labelled(LABELS, { source }), replicas: 2 })]);
  await bench.deploy([first]);
  assert.deepEqual([serving().length, volumes()], [1, [source]]);
});

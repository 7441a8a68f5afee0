import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { SEED_LABEL, VOLUME_POLICY_LABEL } from '../../../../common/data/volume-policy.ts';
import { CLUSTER_LIMITS } from '../../../../common/limits/cluster.ts';
import { describeStackData } from '../../../../common/stacks/data-text.ts';
import { withContainer } from '../../../../manager/model/specs/specs.ts';
import { VolumeClaim } from '../../../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability, Mount } from '../../../../proto/gen/swarm/specs.ts';
import type { StackService } from '../../../../proto/gen/swarm/stacks.ts';
import { stackDataToApi } from '../../../../swarmd/api/convert/stacks/stack-changes.ts';
import { volumeService } from '../store/volume-service.ts';
import { StackBench } from './bench.ts';
import { BIND, mount, NFS, service } from './models.ts';

const V = { volume: 'vol' };
const on = (node: string) => ({ task: { placement: { constraints: [`node.id==${node}`] } } });
const reads = (...names: string[]) => ({
  mounts: names.map((name) => mount(name, { readonly: true })),
});
const labelled = (name: string, labels: Record<string, string>) =>
  mount(name, { volumeOptions: { labels } });
const nodesOf = ({ started }: StackBench) => [...new Set(started.map(({ nodeId }) => nodeId))];
const APART = [
  service('a', { volume: 'one', ...on('n1') }),
  service('b', { volume: 'two', ...on('n2') }),
];

async function dryRun(bench: StackBench, services: readonly StackService[]) {
  const { data, warnings } = await bench.submit(services, {
    prune: true,
    options: { dryRun: true },
  });
  return { lines: data.map(stackDataToApi).map(describeStackData), warnings: warnings.join('\n') };
}

describe('services that share volumes', () => {
  it('run on one node with all their replicas', async (t) => {
    const bench = await StackBench.start(t, 3);
    await bench.deploy([service('b', { ...V, replicas: 2 }), service('a', V)]);
    assert.equal(await bench.state(), 'deployed 1');
    assert.equal(nodesOf(bench).length, 1);
  });

  it('start where a later service that mounts both of their volumes can follow', async (t) => {
    const bench = await StackBench.start(t, 3);
    await bench.deploy([
      service('a', { volume: 'one' }),
      service('b', { volume: 'two' }),
      service('backup', {
        ...reads('one', 'two'),
        ...on('n3'),
        needs: { a: 'healthy', b: 'healthy' },
      }),
    ]);
    assert.equal(await bench.state(), 'deployed 1');
    assert.deepEqual(nodesOf(bench), ['n3']);
  });

  it('join and leave the group of a running service without restarting it', async (t) => {
    const bench = await StackBench.start(t, 3);
    const a = service('a', { volume: 'one' });
    const shared = () => bench.service('a')?.volumeDefaults?.group?.shared;
    await bench.deploy([a]);
    await bench.deploy([
      a,
      service('b', { volume: 'two' }),
      service('backup', { ...reads('one', 'two'), needs: { b: 'healthy' } }),
    ]);
    assert.deepEqual([shared(), nodesOf(bench).length], [['one'], 1]);
    await bench.rollback();
    assert.deepEqual([shared(), bench.images], [[], ['a', 'b', 'backup']]);
  });

  it('spread if the volume is remote or under another policy', async (t) => {
    const bench = await StackBench.start(t);
    const init = {
      replicas: 2,
      mounts: [NFS, labelled('cache', { [VOLUME_POLICY_LABEL]: 'any' })],
    };
    await bench.deploy([service('a', init), service('b', init)]);
    assert.equal(nodesOf(bench).length, 2);
  });

  it('get separate copies and a warning if their constraints keep writers apart', async (t) => {
    const bench = await StackBench.start(t);
    const { warnings } = await bench.submit([
      service('a', { ...V, ...on('n1') }),
      service('b', { ...V, ...on('n2') }),
    ]);
    await bench.settle();
    assert.match(
      warnings.join(),
      /app_b: .* apart from service app_a, so each gets a separate copy/,
    );
    assert.equal(await bench.state(), 'deployed 1');
  });

  it('store a bounded part of a large group', async (t) => {
    const bench = await StackBench.start(t);
    const own = (n: number) => mount(`own-${n}`.padEnd(200, 'x'));
    await bench.deploy(
      Array.from({ length: 15 }, (_, n) => service(`s${n}`, { mounts: [mount('vol'), own(n)] })),
    );
    const { volumes = [] } = bench.service('s14')?.volumeDefaults?.group ?? {};
    assert.ok(
      volumes.includes('vol') && volumes.join('').length <= CLUSTER_LIMITS.volumeGroupBytes.max,
    );
    assert.equal(nodesOf(bench).length, 1);
  });
});

describe('a plan is refused', () => {
  it('if the volumes of one service are, or would be, on different nodes', async (t) => {
    const bench = await StackBench.start(t);
    const all = [...APART, service('backup', reads('one', 'two'))];
    await assert.rejects(bench.submit(all), /app_backup: it shares volume two with service app_b/);
    await bench.deploy([service('a', { volume: 'one', ...on('n1') })]);
    await assert.rejects(
      bench.submit(all.with(0, service('a', { volume: 'one' }))),
      /different nodes/,
    );
    await bench.deploy(APART);
    await assert.rejects(
      bench.submit(all),
      /volume one is on n1, but volume two is on n2: run "swarmctl volume move n2\/two --to n1"/,
    );
    assert.equal(await bench.state(), 'deployed 2');
  });

  it('if constraints keep a reader, a writer or its successor from the data', async (t) => {
    const bench = await StackBench.start(t);
    const db = service('db', { ...V, ...on('n1') });
    await bench.deploy([db]);
    for (const services of [
      [db, service('backup', { ...reads('vol'), ...on('n2') })],
      [service('db', { ...V, ...on('n2') })],
      [service('pg', { ...V, ...on('n2') })],
    ])
      await assert.rejects(dryRun(bench, services), /vol is on n1, which its constraints exclude/);
  });

  it('if a service would have to choose among copies', async (t) => {
    const bench = await StackBench.start(t);
    const writers = ['n1', 'n2'].map((node) => service(node, { ...V, ...on(node) }));
    await bench.deploy(writers);
    await assert.rejects(
      bench.submit([...writers, service('backup', reads('vol'))]),
      /several copies, on n1, n2: .*volume adopt/,
    );
  });

  it('not for a problem that the stack has already', async (t) => {
    const bench = await StackBench.start(t);
    await bench.deploy([...APART, service('backup')]);
    const mounts = reads('one', 'two').mounts.map((one) => Mount.fromPartial(one));
    await bench.update('backup', (spec) => withContainer(spec, { mounts }));
    const { warnings } = await dryRun(bench, [
      ...APART,
      service('backup', { mounts }),
      service('web'),
    ]);
    assert.match(warnings, /volume one is on n1, but volume two is on n2/);
  });

  it('not for a node that is paused or down', async (t) => {
    const bench = await StackBench.start(t);
    const { plane } = bench;
    await bench.deploy([service('db', { ...V, ...on('n1') })]);
    await plane.store.update((tx) => {
      const node = tx.get('node', 'n1');
      assert.ok(node?.spec);
      tx.update('node', { ...node, spec: { ...node.spec, availability: Availability.PAUSE } });
    });
    const next = [service('pg', V), service('backup', reads('vol'))];
    const waits = ['app_pg, vol at /data: kept on n1; a new task waits until it can run there'];
    assert.deepEqual((await dryRun(bench, next)).lines, waits);
    await plane.during((plane.nodes[0] ?? assert.fail()).stop());
    await plane.run(60_000);
    assert.deepEqual((await dryRun(bench, next)).lines, waits);
  });
});

describe("a plan's data", () => {
  it('has a row for every writable mount', async (t) => {
    const bench = await StackBench.start(t);
    const mounts = [
      mount('vol'),
      mount('site', { volumeOptions: { labels: { [SEED_LABEL]: 'seed' }, nocopy: true } }),
      BIND,
      NFS,
      { type: 2, target: '/tmp' },
      { type: 1, target: '/anonymous' },
      mount('read', { readonly: true }),
      { ...BIND, source: '/run/app.sock', target: '/sock' },
    ];
    const { lines } = await dryRun(bench, [
      service('db', { mounts }),
      service('logs', { volume: 'logs', spec: { mode: { $case: 'global', global: {} } } }),
      service('web', { volume: 'cache', replicas: 2 }),
    ]);
    assert.deepEqual(lines, [
      'app_db, vol at /vol: created empty',
      'app_db, site at /site: seeded from the project',
      'app_db, /srv/db at /data: whatever the node that runs it has there',
      'app_db, nfs at /nfs: remote',
      'app_db, /tmp: discarded with each task',
      'app_db, /anonymous: created empty',
      'app_logs, logs at /data: one copy per node',
      'app_web, cache at /data: one copy per node',
    ]);
  });

  it('follows a volume through no change, scaling and a new name', async (t) => {
    const bench = await StackBench.start(t);
    await bench.deploy([service('db', V)]);
    const [home] = nodesOf(bench);
    assert.deepEqual((await dryRun(bench, [service('db', V)])).lines, [
      `app_db, vol at /data: kept on ${home}`,
    ]);
    const scaled = await dryRun(bench, [service('db', { ...V, replicas: 3 })]);
    assert.deepEqual(scaled.lines, [
      `app_db (slot 1), vol at /data: kept on ${home}`,
      'app_db (slots 2-3), vol at /data: one copy per node',
    ]);
    assert.match(scaled.warnings, /^service app_db: .*cop(y|ies).*$/);
    assert.deepEqual((await dryRun(bench, [service('db', { volume: 'typo' })])).lines, [
      `app_db, vol: no longer mounted, kept on ${home}`,
      'app_db, typo at /data: created empty',
    ]);
  });
});

describe('a service that runs while another copy has writes of its slot', () => {
  it('fails a deploy until a user has chosen', async (t) => {
    const bench = await StackBench.start(t);
    const { store, control } = bench.plane;
    const services = [service('db', { ...V, ...on('n1') })];
    await bench.deploy(services);
    const stamp = {
      id: 'other',
      generation: 1,
      users: [{ service: 'app_db', slot: 1, isPinned: true }],
    };
    await store.update((tx) =>
      tx.create(
        'claim',
        VolumeClaim.fromPartial({ id: 'n2/vol', nodeId: 'n2', volume: 'vol', stamp }),
      ),
    );
    await bench.deploy(services);
    assert.match(await bench.state(), /^failed 1: service app_db: volume vol has several copies/);
    await bench.plane.during(control.adoptVolume({ volume: 'vol', nodeId: 'n1' }));
    await bench.deploy(services);
    assert.equal(await bench.state(), 'deployed 1');
  });
});

describe('data that another service writes to', () => {
  it('is refused to its namesake in another stack, and shared with a warning if external', async (t) => {
    const bench = await StackBench.start(t);
    await bench.plane.control.createService({
      spec: volumeService({ name: 'old_db', stack: 'old' }),
    });
    await bench.plane.run(5_000);
    const declared = service('db', { mounts: [labelled('data', { [STACK_LABEL]: 'app' })] });
    await assert.rejects(dryRun(bench, [declared]), /old_db also writes .* declare it external/);
    const { warnings } = await dryRun(bench, [service('db', { volume: 'data' })]);
    assert.match(warnings, /Service old_db also writes to volume data/);
  });

  it('gets a warning as a read-only bind, which any node satisfies', async (t) => {
    const reader = service('backup', { mounts: [{ ...BIND, readonly: true }] });
    const services = [service('db', { mounts: [BIND] }), reader];
    const { warnings } = await dryRun(await StackBench.start(t), services);
    assert.match(warnings, /app_backup: it may run on another node/);
  });
});

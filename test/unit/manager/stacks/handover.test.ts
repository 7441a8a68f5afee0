import assert from 'node:assert/strict';
import { describe, it, type TestContext } from 'node:test';
import { withContainer } from '../../../../manager/model/specs/specs.ts';
import { mayBeRunning } from '../../../../manager/model/tasks/tasks.ts';
import { Mount } from '../../../../proto/gen/swarm/specs.ts';
import { UpdateConfig_FailureAction as FailureAction } from '../../../../proto/gen/swarm/types.ts';
import { StackBench } from './bench.ts';
import { BIND, NFS, type ServiceInit, service } from './models.ts';

const V = { volume: 'vol' };
const PRUNE = { prune: true };

/** `overlaps` gets each source that tasks of two services were assigned to write to at once. */
async function start(t: TestContext) {
  const bench = await StackBench.start(t);
  const { store } = bench.plane;
  const overlaps = new Set<string>();
  store.subscribe(() => {
    const writers = new Map<string, string>();
    for (const { spec, serviceId } of store
      .view((tx) => [...tx.all('task')])
      .filter(mayBeRunning)) {
      const mounts = spec?.runtime?.$case === 'container' ? spec.runtime.container.mounts : [];
      for (const { source } of mounts) {
        if ((writers.get(source) ?? serviceId) !== serviceId) overlaps.add(source);
        writers.set(source, serviceId);
      }
    }
  });
  const expect = async (state: RegExp) => {
    assert.match(await bench.state(), state);
    assert.deepEqual([...overlaps], []);
  };
  return { bench, overlaps, expect };
}

describe('a renamed service', () => {
  const kinds: Record<string, ServiceInit> = {
    'a named volume': V,
    'a host path': { mounts: [BIND] },
    'a remote volume': { mounts: [NFS] },
    'a volume per slot': { volume: 'vol-{{.Task.Slot}}', replicas: 2 },
    'a volume and a port': { ...V, port: 5432 },
    'only a port': { port: 5432 },
    'a pre-start step': { ...V, preStart: ['done'] },
  };
  for (const [kind, init] of Object.entries(kinds)) {
    it(`with ${kind} needs --prune and stops first, also in a rollback`, async (t) => {
      const { bench, expect } = await start(t);
      await bench.deploy([service('db', init)]);
      await assert.rejects(bench.submit([service('pg', init)]), /--prune to remove app_db/);
      const changes = await bench.deploy([service('pg', init)], PRUNE);
      assert.deepEqual([changes[0], changes.at(-1)], ['remove app_db', 'create app_pg']);
      await expect(/^deployed 2$/);
      assert.deepEqual(await bench.rollback(), ['remove app_pg', 'create app_db']);
      await expect(/^rolled-back 3$/);
      assert.deepEqual(bench.names('service'), ['app_db']);
    });
  }

  it('is recognized by the export of its renamed volume', async (t) => {
    const { bench } = await start(t);
    await bench.deploy([service('db', { mounts: [NFS] })]);
    const renamed = service('pg', { mounts: [{ ...NFS, source: 'other' }] });
    await assert.rejects(bench.submit([renamed]), /--prune/);
  });

  it('is rolled back automatically', async (t) => {
    const { bench, expect } = await start(t);
    await bench.deploy([service('db', V)]);
    await bench.deploy([service('pg', { ...V, image: 'crash' })], {
      ...PRUNE,
      rollbackOnFailure: true,
    });
    await expect(/^rolled-back 3/);
    assert.deepEqual(bench.names('service'), ['app_db']);
  });

  it('has its running pre-start step stopped by a rollback', async (t) => {
    const { bench, expect } = await start(t);
    await bench.deploy([service('db', V)]);
    await bench.submit([service('pg', { ...V, preStart: ['endless'] })], PRUNE);
    await bench.until(() => bench.images.includes('endless'));
    await bench.rollback();
    await expect(/^rolled-back 3$/);
  });

  it('waits for the task of a service that a superseded rollout removed', async (t) => {
    const { bench, expect } = await start(t);
    const init = { mounts: [NFS] };
    await bench.deploy([service('db', init)]);
    const node = bench.plane.nodes.find(({ id }) => id === bench.started[0]?.nodeId);
    assert.ok(node);
    await bench.plane.during(node.stop());
    await bench.submit([service('pg', init)], PRUNE);
    await bench.until(() => !bench.service('db'));
    await bench.submit([service('third', init)], { force: true });
    await bench.plane.newLeader();
    const [row] = (await bench.status())?.Services ?? [];
    assert.equal(row?.Message, 'waiting for app_db to stop writing to volume nfs');
    await node.start();
    await bench.settle();
    await expect(/^deployed 3$/);
  });

  it('needs no --prune if it only reads, binds a socket or is a finished job', async (t) => {
    const { bench } = await start(t);
    const mounts = [
      { ...BIND, readonly: true },
      { ...BIND, source: '/var/run/app.sock', target: '/sock' },
    ];
    for (const n of [1, 2])
      await bench.deploy([
        service(`web${n}`, { mounts }),
        service(`done${n}`, { ...V, isJob: true }),
      ]);
    assert.equal(await bench.state(), 'deployed 2');
  });

  it('is restored under one name from a revision that recorded both writers', async (t) => {
    const { bench, overlaps, expect } = await start(t);
    await bench.deploy([service('db', V), service('pg')]);
    const mounts = [Mount.fromPartial({ type: 1, source: 'vol', target: '/data' })];
    await bench.update('pg', (spec) => withContainer(spec, { mounts }));
    await bench.deploy([service('pg', V)]);
    await bench.rollback(2);
    assert.deepEqual(bench.names('service'), ['app_db', 'app_pg']);
    await bench.deploy([service('pg', { ...V, image: 'pg:2' })], PRUNE);
    overlaps.clear();
    for (const revision of [2, 3]) {
      const plan = await bench.plane.during(
        bench.plane.control.rollbackStack({ name: 'app', revision }),
      );
      await bench.settle();
      assert.match(plan.warnings.join(), /service app_db is not restored/);
      assert.deepEqual(bench.names('service'), ['app_pg']);
    }
    await expect(/^rolled-back 6$/);
  });
});

describe('a volume that passes between services', () => {
  it('is released by an update first, also in a rollback', async (t) => {
    const { bench, expect } = await start(t);
    await bench.deploy([service('a'), service('b', V)]);
    const next = [service('a', V), service('b')];
    await assert.rejects(bench.submit(next, { only: ['a'] }), /--service b/);
    assert.deepEqual(await bench.deploy(next), [
      'update app_b (restarts)',
      'update app_a (restarts)',
    ]);
    await bench.rollback();
    await expect(/^rolled-back 3$/);
  });

  it('stays with a holder whose update is rolled back', async (t) => {
    const { bench, expect } = await start(t);
    await bench.deploy([service('b', V)]);
    const spec = { update: { failureAction: FailureAction.ROLLBACK, monitor: { seconds: 5 } } };
    await bench.deploy([service('a', V), service('b', { image: 'crash', spec })]);
    await expect(/^failed 2/);
    assert.equal(bench.service('a'), undefined);
  });

  it('can be swapped', async (t) => {
    const { bench, expect } = await start(t);
    await bench.deploy([service('a', V), service('b', { volume: 'other' })]);
    await bench.deploy([service('a', { volume: 'other' }), service('b', V)]);
    await expect(/^deployed 2$/);
  });

  it('replaces a holder that depends on its successor, and keeps its replicas', async (t) => {
    const { bench, expect } = await start(t);
    await bench.deploy([service('web', { mounts: [NFS], replicas: 3 })]);
    const next = [service('web', { needs: { db: 'healthy' } }), service('db', { mounts: [NFS] })];
    assert.deepEqual(await bench.deploy(next), ['create app_db', 'replace app_web (restarts)']);
    await expect(/^deployed 2$/);
    assert.equal(bench.plane.running(bench.service('web')?.id ?? ''), 3);
  });

  it('is released before the pre-start step of a change of mode', async (t) => {
    const { bench, expect } = await start(t);
    await bench.deploy([service('db', V)]);
    await bench.deploy([service('db', { ...V, image: 'done', isJob: true, preStart: ['done'] })]);
    await expect(/^deployed 2$/);
  });

  it('is shared if the file asks for both writers, also in a partial deploy and its rollback', async (t) => {
    const { bench } = await start(t);
    await bench.deploy([service('a', V)]);
    await bench.deploy([service('a', V), service('b', V)], { only: ['b'] });
    await bench.rollback(1);
    await bench.rollback(2);
    assert.deepEqual(bench.names('service'), ['app_a', 'app_b']);
  });
});

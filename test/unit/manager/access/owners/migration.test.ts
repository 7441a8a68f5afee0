import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { TimeSlices } from '../../../../../common/async/time-slices.ts';
import { OwnerMigration } from '../../../../../manager/access/owners/migration.ts';
import { ownerFindings } from '../../../../../manager/health/findings/services/owner-findings.ts';
import { requiredLevel } from '../../../../../manager/model/nodes/cluster-level.ts';
import { ownerEntries } from '../../../../../manager/model/owner-entries.ts';
import { OWNED_KINDS } from '../../../../../manager/model/owners.ts';
import { Node, Secret, type Service } from '../../../../../proto/gen/swarm/objects.ts';
import { NodeRole } from '../../../../../proto/gen/swarm/types.ts';
import { clusterEvents } from '../../../../../swarmd/api/events/cluster-events.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import { StackBench } from '../../stacks/bench.ts';
import { service } from '../../stacks/models.ts';
import { find, mounted, secretSpec } from './bench.ts';

/** A cluster with one manager of release 0.2.0, and secrets that it has stored, each with its stack. */
async function olderCluster(t: TestContext, secrets: Record<string, string>) {
  const bench = await StackBench.start(t, 1);
  const { store, clock } = bench.plane;
  const manager = (featureLevel: number) =>
    Node.fromPartial({
      id: 'old',
      role: NodeRole.MANAGER,
      spec: {},
      description: { featureLevel, engine: { engineVersion: `0.${featureLevel}.0` } },
    });
  await store.update((tx) => {
    tx.create('node', manager(2));
    for (const [id, stack] of Object.entries(secrets))
      tx.create('secret', Secret.fromPartial({ id: `id-${id}`, spec: secretSpec(id, stack) }));
  });
  const runner = runnerOf(OwnerMigration, { store, clock });
  await runner.start();
  t.after(() => runner.stop());
  const slices = new TimeSlices({ clock }, 'test');
  return {
    bench,
    async upgrade() {
      await store.update((tx) =>
        tx.update('node', { ...manager(3), meta: tx.get('node', 'old')?.meta }),
      );
      await bench.until(() =>
        store.view((tx) =>
          OWNED_KINDS.every((kind) => [...tx.all(kind)].every(({ owner }) => owner)),
        ),
      );
    },
    findings: () => bench.plane.during(slices.run(store.view(ownerFindings))),
    async undecided() {
      const entries = await bench.plane.during(
        slices.run(store.view((tx) => ownerEntries(tx, true))),
      );
      return entries.map(({ Name, Undecided }) => `${Name}: ${Undecided}`).sort();
    },
  };
}

test('the upgrade stores owners unnoticed, and lists what it could not decide', async (t) => {
  const secrets = { key: '', 'key.v2': 'shop', app_token: 'shop', shop_own: 'shop', unused: '' };
  const { bench, upgrade, undecided, findings } = await olderCluster(t, secrets);
  const { store, control } = bench.plane;
  const services = [service('web', { secret: 'key' }), service('done', { isJob: true })];
  await bench.deploy(services);
  assert.equal(mounted(bench, 'web'), 'key');
  const { id, meta, spec, owner } = bench.service('web') as Service;
  assert.equal(owner, undefined);
  await assert.rejects(control.setOwner({ kind: 'secret', name: 'key', stack: '' }), /level 3/);

  const events: string[] = [];
  store.subscribe((commit) => events.push(...clusterEvents(commit, 0).map(({ type }) => type)));
  await upgrade();
  await bench.plane.clock.advance(30_000);
  assert.deepEqual(
    events.filter((type) => type !== 'node'),
    [],
  );
  assert.equal(
    store.view((tx) => tx.count('task')),
    2,
  );
  assert.ok(store.view(requiredLevel) < 3);
  assert.equal(bench.service('web')?.owner?.stack, 'app');
  assert.deepEqual(await bench.deploy(services), []);
  await control.updateService({ serviceId: id, version: meta?.version, spec, rollback: 0 });

  assert.deepEqual(await undecided(), [
    'app_token: its name is reserved for stack app',
    'key.v2: it is labelled as a version of key, which belongs to the admins',
    'key: it is used by stack app without being shared',
  ]);
  assert.equal((await findings())[0]?.summary, 'the owner of 3 objects is undecided');
  for (const [name, stack] of Object.entries(secrets))
    await control.setOwner({ kind: 'secret', name, stack });
  assert.deepEqual(await findings(), []);
  assert.deepEqual(await bench.deploy(services), []);
  await control.setOwner({ kind: 'secret', name: 'key.v2', stack: '' });
  await bench.deploy(services);
  assert.equal(mounted(bench, 'web'), 'key.v2');
});

test("a stack keeps another owner's version that it mounts, until the series gets a new one", async (t) => {
  const { bench, upgrade } = await olderCluster(t, { key: '', 'key.v9': 'shop' });
  await bench.deploy([service('web', { secret: 'key.v9' })]);
  await upgrade();
  assert.ok(find(bench, 'secret', 'key.v9')?.owner?.isDetached);
  const services = [service('web', { secret: 'key' })];
  assert.deepEqual(await bench.deploy(services), []);
  await bench.plane.control.createSecret({ spec: secretSpec('key.v2') });
  await bench.deploy(services);
  assert.equal(mounted(bench, 'web'), 'key.v2');
});

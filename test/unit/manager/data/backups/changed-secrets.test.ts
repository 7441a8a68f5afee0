import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { nextVersion } from '../../../../../common/workloads/file-versions.ts';
import { setVolumeOwner } from '../../../../../manager/model/volumes/ownership.ts';
import { UpdateServiceRequest } from '../../../../../proto/gen/swarm/control.ts';
import {
  SecretReference,
  SecretSpec,
  type ServiceSpec,
} from '../../../../../proto/gen/swarm/specs.ts';
import { Stack, StackPart, StackRevision_State } from '../../../../../proto/gen/swarm/stacks.ts';
import { volumeService } from '../../store/volume-service.ts';
import { backupBench, MINUTE } from './backup-bench.ts';

const DB = { name: 'shop_db', stack: 'shop', volumes: ['shop_data'] };
const ENV = ['DB_PASSWORD=canary-1', 'LOG=info'];

/** `shop_db` ran with the secret `first` and with `ENV` when it was backed up. */
async function secretBench(t: TestContext) {
  const bench = await backupBench(t);
  await bench.addVolume('shop_data', { stack: 'shop', service: DB.name });
  await bench.create(DB);
  async function secret(base: string, version: number, value: string, file = 'pw') {
    const annotations = nextVersion(base, version - 1, () => false);
    const spec = SecretSpec.fromPartial({ annotations, data: Buffer.from(value) });
    const created = await bench.settled(bench.control.createSecret({ spec }));
    return SecretReference.fromPartial({
      secretId: created.secret?.id ?? '',
      secretName: annotations.name,
      file: { name: file, uid: '0', gid: '0' },
    });
  }
  async function use(secrets: SecretReference[], env = ENV): Promise<ServiceSpec> {
    const spec = volumeService(DB);
    assert(spec.task?.runtime?.$case === 'container');
    Object.assign(spec.task.runtime.container, { secrets, env });
    const { id, meta } = bench.service(DB.name);
    await bench.control.updateService(
      UpdateServiceRequest.fromPartial({ serviceId: id, version: meta?.version, spec }),
    );
    await bench.run(MINUTE);
    return spec;
  }
  const [first, spare] = [await secret('pw', 1, 'canary-1'), await secret('spare', 1, 'canary-3')];
  const spec = await use([first]);
  const createdAt = new Date(bench.clock.now());
  await bench.backUp('shop_data');
  return Object.assign(bench, {
    first,
    spare,
    secret,
    use,
    reapTasks: () =>
      bench.store.batch(
        bench.tasks().filter(({ meta }) => Number(meta?.createdAt) <= Number(createdAt)),
        (tx, { id }) => tx.remove('task', id),
      ),
    recordRevision: () =>
      bench.store.update((tx) => {
        const revisions = [{ id: 'r', parts: 1, createdAt, state: StackRevision_State.DEPLOYED }];
        tx.create(
          'stack',
          Stack.fromPartial({ id: 's', spec: { annotations: { name: 'shop' } }, revisions }),
        );
        tx.create(
          'stackPart',
          StackPart.fromPartial({ id: 'r/0', content: { entries: [{ service: { spec } }] } }),
        );
      }),
    async named(request = {}): Promise<string | undefined> {
      const text = (await bench.restore({ volume: 'shop_data', ...request }))().warnings.join('\n');
      assert.doesNotMatch(text, /canary/);
      return /^(.*) since the backup of/m.exec(text)?.[1];
    },
  });
}

test('a restore names a rotated secret, unless it has its old value again', async (t) => {
  const bench = await secretBench(t);
  await bench.use([await bench.secret('pw', 2, 'canary-2')]);
  assert.equal(await bench.named(), 'secret pw changed');
  assert.equal(await bench.named({ newName: 'shop_copy' }), undefined);
  await bench.use([await bench.secret('pw', 3, 'canary-1')]);
  assert.equal(await bench.named(), undefined);
});

test('an added secret is no change, unless it may replace another', async (t) => {
  const bench = await secretBench(t);
  const added = await bench.secret('added', 1, 'canary-2', 'other');
  await bench.use([bench.first, added]);
  assert.equal(await bench.named(), undefined);
  await bench.use([added]);
  assert.equal(await bench.named(), 'secret added may have changed');
});

test('tasks, or else revisions, reveal a changed variable and a switch to an older secret', async (t) => {
  const bench = await secretBench(t);
  const expected = 'secret spare, variable DB_PASSWORD of shop_db changed';
  await bench.use([bench.spare], ['DB_PASSWORD=canary-2', 'LOG=debug']);
  assert.equal(await bench.named(), expected);
  await bench.reapTasks();
  await bench.recordRevision();
  assert.equal(await bench.named(), expected);
  await bench.store.update((tx) => setVolumeOwner(tx, 'shop_data', 'blog'));
  assert.equal(await bench.named(), undefined, "another stack's values are not compared");
});

test("without a history, a secret's age decides, but not for another cluster's backup", async (t) => {
  const bench = await secretBench(t);
  await bench.use([bench.first, await bench.secret('key', 2, 'canary-2', 'key')]);
  await bench.reapTasks();
  assert.equal(await bench.named(), 'secret key changed');
  bench.executor.backups.push({ ...bench.executor.backups[0]!, id: 'foreign', clusterId: 'other' });
  assert.equal(
    await bench.named({ backupId: 'foreign' }),
    'secret key, secret pw may have changed',
  );
});

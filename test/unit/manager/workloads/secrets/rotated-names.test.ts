import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CLUSTER_LIMITS } from '../../../../../common/limits/cluster.ts';
import { nextVersion, VERSION_OF_LABEL } from '../../../../../common/workloads/file-versions.ts';
import { storedVersions } from '../../../../../manager/index.ts';
import { ConfigSpec } from '../../../../../proto/gen/swarm/specs.ts';
import { controlBench } from '../../control-fixture.ts';

const spec = (annotations: { name: string; labels?: Record<string, string> }) =>
  ConfigSpec.fromPartial({ annotations, data: Buffer.from('x') });
const version = (base: string, number: number) => spec(nextVersion(base, number - 1, () => false));

test('the versions of a file are those with its label and a name that extends its own', async () => {
  const { control, store } = await controlBench();
  const long = 'L'.repeat(CLUSTER_LIMITS.fileName.max);
  const names = (base: string) =>
    store.view((tx) =>
      storedVersions(tx, 'config', base).map((one) => one.spec?.annotations?.name),
    );
  for (const number of [1, 2, 10]) await control.createConfig({ spec: version('db', number) });
  await control.createConfig({ spec: spec({ name: 'db.v3' }) });
  await control.createConfig({
    spec: spec({ name: 'other', labels: { [VERSION_OF_LABEL]: 'db' } }),
  });
  const { id } = (await control.createConfig({ spec: version(long, 2) })).config;
  assert.deepEqual(names('db'), ['db.v10', 'db.v2', 'db']);
  assert.deepEqual(names('DB'), []);
  assert.equal(names(long).length, 1);
  await control.removeConfig({ id });
  assert.deepEqual(names(long), []);
});

test('a rotated name is refused, also while the rotation is not yet committed', async () => {
  const { control } = await controlBench();
  for (const create of [control.createSecret, control.createConfig]) {
    const rotation = create({ spec: version('db', 2) });
    await assert.rejects(create({ spec: spec({ name: 'db' }) }), {
      code: 'SWM_CONFLICT',
      message: /db already exists, as db\.v2/,
    });
    await rotation;
  }
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { serviceWarnings } from '../../../../manager/admission/stored-problems.ts';
import { Mount_MountType as MountType } from '../../../../proto/gen/swarm/specs.ts';
import { controlBench, serviceSpec } from '../control-fixture.ts';

test('warnings about stored templates quote no value, because every role reads them', async () => {
  const { store } = await controlBench();
  const volumeOptions = { driverConfig: { name: 'local', options: { o: 'canary{{canary' } } };
  const fields = {
    env: ['KEY=canary{{canary'],
    mounts: [{ type: MountType.VOLUME, source: 'data', target: '/data', volumeOptions }],
  };
  for (const [field, value] of Object.entries(fields)) {
    const container = { image: 'alpine', [field]: value };
    const spec = serviceSpec('web', { task: { runtime: { $case: 'container', container } } });
    const warnings = store.view((tx) => serviceWarnings(tx, spec)).join();
    assert.doesNotMatch(warnings, /canary/);
    assert.match(warnings, new RegExp(`a template in ${field} cannot be expanded`));
  }
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { serviceWarnings } from '../../../../manager/admission/stored-problems.ts';
import { controlBench, serviceSpec } from '../control-fixture.ts';

test('an unknown value of swarm.rebalance is refused by name', async () => {
  const { control } = await controlBench();
  const annotations = { name: 'web', labels: { 'swarm.rebalance': 'true' } };
  await assert.rejects(
    control.createService({ spec: serviceSpec('web', { annotations }) }),
    /swarm\.rebalance="true": expected auto or manual/,
  );
});

test('a service label that is set on the container gets a warning', async () => {
  const { store } = await controlBench();
  for (const label of ['swarm.cron.schedule', 'swarm.rebalance']) {
    const container = { image: 'busybox', labels: { [label]: 'x' } };
    const spec = serviceSpec('web', { task: { runtime: { $case: 'container', container } } });
    assert.match(
      store.view((tx) => serviceWarnings(tx, spec)).join(),
      new RegExp(`container label ${label} is ignored`),
    );
  }
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ControlApi, guardOlderLeader } from '../../../../manager/server/operations.ts';
import { nodeOfRelease } from '../../../support/releases.ts';
import { DENIED, originOf } from '../policy/fixture.ts';
import { replicas, specOf } from '../stacks/limits/fixture.ts';
import { routesBench } from './routes-fixture.ts';

const labelled = (name: string, text: string) => ({
  annotations: { labels: { [`swarm.${name}`]: text } },
});

test('a deployer sets a policy, and an operator can still scale but not remove it', async () => {
  const { create, stored, updateAs } = await routesBench();
  const canary = labelled('canary', 'steps=5');
  await create('app_web');
  await updateAs(originOf('deployer'), 'app_web', canary);
  await updateAs(originOf('operator'), 'app_web', { ...canary, ...replicas(3) });
  assert.deepEqual(stored('app_web').spec?.canary?.steps, [5]);
  await assert.rejects(updateAs(originOf('operator'), 'app_web', {}), DENIED);
});

test('a label of an older release has no effect until it changes', async () => {
  const { create, store, stored, update, warnings } = await routesBench();
  const old = labelled('autoscale', 'true');
  await create('app_web');
  await store.update((tx) =>
    tx.update('service', { ...stored('app_web'), spec: specOf('app_web', old) }),
  );
  await update('app_web', { ...old, ...replicas(2) });
  assert.match(warnings('app_web'), /an older release stored it/);
  await update('app_web', { ...labelled('autoscale', 'max=3'), ...replicas(2) });
  assert.equal(stored('app_web').spec?.autoscale?.max, 3);
});

test('policies require level 3, and are not forwarded to an older leader', async () => {
  const { create, store } = await routesBench();
  const node = nodeOfRelease('old', 'current');
  await store.update((tx) =>
    tx.create('node', { ...node, description: { ...node.description!, featureLevel: 2 } }),
  );
  const follower = guardOlderLeader({} as ControlApi, { store, leaderId: node.id });
  const refusal = /(canary policy|autoscaling) requires feature level 3/;
  for (const init of [labelled('canary', 'manual'), labelled('autoscale', 'max=2')]) {
    await assert.rejects(create('app_web', init), refusal);
    await assert.rejects(follower.createService({ spec: specOf('app_web', init) }), refusal);
  }
});

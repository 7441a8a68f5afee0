import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VOLUME_POLICY_LABEL } from '../../../../../common/data/volume-policy.ts';
import { AUTOSCALE_LABEL } from '../../../../../common/workloads/policies/labels.ts';
import { serviceWarnings } from '../../../../../manager/admission/stored-problems.ts';
import { replicasOf } from '../../../../../manager/model/specs/modes.ts';
import { applyScale } from '../../../../../manager/workloads/autoscale/write.ts';
import { UpdateServiceRequest } from '../../../../../proto/gen/swarm/control.ts';
import { serviceSpec } from '../../control-fixture.ts';
import { limitsBench, replicas, type SpecInit, specOf } from '../../stacks/limits/fixture.ts';
import { BIND, type MountInit, mount, NFS } from '../../stacks/models.ts';
import { labelsOf } from './fixture.ts';

const WEB = 'app_web';

function spec(policy: string, count = 1, mounts: MountInit[] = []): SpecInit {
  const task = { runtime: { $case: 'container', container: { image: 'web', mounts } } } as const;
  return { ...replicas(count), annotations: { labels: labelsOf(policy) }, task };
}

async function created(policy: string) {
  const bench = await limitsBench();
  await bench.create(WEB, spec(policy, 0));
  const count = () => replicasOf(bench.stored(WEB).spec);
  const scale = async (to: number) => {
    const write = { service: bench.stored(WEB), wanted: { replicas: to, reason: '', demands: [] } };
    await bench.store.update((tx) => applyScale(tx, write, 0));
    return count();
  };
  const send = (init: SpecInit, request: Partial<UpdateServiceRequest>) => {
    const { id: serviceId, meta } = bench.stored(WEB);
    const base = UpdateServiceRequest.fromPartial({ serviceId, version: meta?.version });
    return bench.control.updateService({ ...base, spec: specOf(WEB, init), ...request });
  };
  return { ...bench, count, scale, send };
}

test('updates, redeploys and rollbacks keep the count, and scaling by hand is refused', async () => {
  const { count, scale, send, stored, update, rollBack } = await created('min=2,max=9');
  assert.equal(count(), 2);
  const { version } = stored(WEB).meta!;
  await scale(7);
  await assert.rejects(update(WEB, spec('min=2,max=9', 2)), /autoscaled between 2 and 9/);
  await send(spec('min=2,max=8', 2), { version });
  assert.equal(count(), 7, 'read before the autoscaler wrote');
  await assert.rejects(send(spec('min=2,max=9', 2), { version }), /out of sequence/);
  await send(spec('min=2,max=6', 3), { isRedeploy: true });
  assert.equal(count(), 6);
  await scale(4);
  await rollBack(WEB);
  assert.equal(count(), 4);
  await update(WEB, spec('none', 12));
  assert.deepEqual([count(), stored(WEB).autoscaleStatus], [12, undefined]);
});

test('a new or updated service is awake, also without its policy', async () => {
  const { count, scale, update } = await created('min=0,max=1');
  assert.equal(count(), 1);
  for (const policy of ['min=0,max=2', 'none']) {
    assert.equal(await scale(0), 0);
    await update(WEB, spec(policy, 0));
    assert.equal(count(), 1);
  }
});

test('stack limits cap the count, and keep a replica for a sleeping service', async () => {
  const { scale, limit, create, stored } = await created('min=0,max=9');
  await limit('app', { replicas: 3 });
  assert.equal(await scale(9), 3);
  for (let round = 1; round <= 30; round++) await scale(round % 2);
  assert.equal(stored(WEB).autoscaleStatus?.decisions.length, 20);
  await assert.rejects(create('app_other', replicas(3)), /limited to 3 replicas/);
});

test('a policy needs replicas, and a route to count requests', async () => {
  const { create } = await limitsBench();
  const mode = { $case: 'global', global: {} } as const;
  await assert.rejects(create(WEB, { ...spec('max=2'), mode }), /only a replicated/);
  for (const option of ['min=0', 'rps=1', 'concurrency=1']) {
    const labels = { [AUTOSCALE_LABEL]: `max=2,${option}` };
    await assert.rejects(create(WEB, { annotations: { labels } }), /needs a route/);
  }
});

test('pinned data is refused above one replica, whatever the current count', async () => {
  const { scale, update, control } = await created('max=5');
  await scale(3);
  const anonymous = mount('', { target: '/data' });
  for (const pinned of [mount('db'), BIND, anonymous])
    await assert.rejects(update(WEB, spec('max=5', 3, [pinned])), /between 0 and 1 only/);
  const cache = mount('cache', { volumeOptions: { labels: { [VOLUME_POLICY_LABEL]: 'any' } } });
  await update(WEB, spec('max=5', 3, [NFS, cache]));
  await update(WEB, spec('min=0,max=1', 3, [mount('db')]));
  await scale(0);
  await assert.rejects(update(WEB, spec('min=2,max=5', 0, [mount('db')])), /between 0 and 1/);
  const annotations = { name: 'alone', labels: labelsOf('min=0,max=1', 'alone') };
  const alone = serviceSpec('alone', { ...spec('', 1, [anonymous]), annotations });
  await assert.rejects(control.createService({ spec: alone }), /would be lost/);
});

test("an image's volume that is found later freezes the count, with a warning", async () => {
  const { scale, stored, store } = await created('max=5');
  await scale(2);
  const volumeDefaults = { ...stored(WEB).volumeDefaults!, slotTargets: ['/data'] };
  await store.update((tx) => tx.update('service', { ...stored(WEB), volumeDefaults }));
  assert.deepEqual([await scale(5), await scale(1)], [2, 2]);
  assert.match(
    store.view((tx) => serviceWarnings(tx, stored(WEB).spec)).join(),
    /\/data is pinned/,
  );
});

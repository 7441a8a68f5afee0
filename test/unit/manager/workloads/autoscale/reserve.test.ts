import assert from 'node:assert/strict';
import { test } from 'node:test';
import { reserveTaskOf } from '../../../../../manager/nodes/dispatcher/assignments/reserve-task.ts';
import { holderOf } from '../../../../../manager/workloads/allocator/addresses.ts';
import { NodeSpec_Availability as Availability } from '../../../../../proto/gen/swarm/specs.ts';
import { BIND } from '../../stacks/models.ts';
import { loadedStack, web } from './fixture.ts';

const SLEEPS = 'min=0,max=1,idle=10s';

test('the last node has a reserve task with its own addresses, only while the service sleeps', async (t) => {
  const { plane, stored, tasks, after, hold } = await loadedStack(t, web(SLEEPS));
  const reserve = () => plane.store.view((tx) => reserveTaskOf(tx, stored().id));
  const [last = assert.fail()] = tasks();
  assert.equal(await after(20), 0);
  const { nodeId, networks, spec } = reserve() ?? assert.fail('no reserve');
  assert.deepEqual([nodeId, spec, networks.length], [last.nodeId, last.spec, 2]);
  const node = plane.store.view((tx) => tx.get('node', nodeId)) ?? assert.fail();
  assert.equal(node.attachments.length, 2);
  hold();
  assert.deepEqual([await after(2), reserve()], [1, undefined]);
  for (const { network, addresses } of networks) {
    const [ip = ''] = addresses[0]?.split('/') ?? [];
    assert.match(
      plane.store.view((tx) => holderOf(tx, network?.id ?? '', ip)) ?? '',
      /^service app_web/,
    );
  }
  assert.equal(await after(20), 0);
  assert.deepEqual(
    reserve()?.networks.map(({ addresses }) => addresses),
    networks.map(({ addresses }) => addresses),
  );
  await plane.store.update((tx) => {
    const holder = tx.get('node', reserve()?.nodeId ?? '') ?? assert.fail();
    tx.update('node', { ...holder, spec: { ...holder.spec!, availability: Availability.DRAIN } });
  });
  assert.equal(reserve(), undefined);
});

for (const [name, init] of Object.entries({
  volume: { volume: 'db' },
  'writable bind': { mounts: [BIND] },
})) {
  test(`a service with a ${name} gets no reserve`, async (t) => {
    const { stored, after } = await loadedStack(t, web(SLEEPS, init));
    assert.deepEqual([await after(20), stored().autoscaleStatus?.reserve], [0, undefined]);
  });
}

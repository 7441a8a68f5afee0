import assert from 'node:assert/strict';
import { test } from 'node:test';
import { exactInteger } from '../../../../common/formats/json/large-integer.ts';
import { Config, Service } from '../../../../proto/gen/swarm/objects.ts';
import { localStore } from '../../../support/local-store.ts';

const config = (id: string, bytes: number) =>
  Config.fromPartial({ id, spec: { annotations: { name: id }, data: Buffer.alloc(bytes) } });

test('a follower applies an entry with integers beyond 2^53, which 0.1.0 accepted', async () => {
  const leader = localStore();
  const spec = {
    mode: { $case: 'replicated' as const, replicated: { replicas: 2 ** 60 } },
    task: { resources: { limits: { memoryBytes: 2 ** 62 }, swapBytes: -(2 ** 62) } },
  };
  const service = Service.fromPartial({ id: 'web', spec });
  await leader.store.update((tx) => tx.create('service', service));
  const follower = localStore().store;
  for (const { index, data } of leader.proposer.log) follower.apply(index, data);
  const applied = follower.view((tx) => tx.get('service', 'web'));
  assert.deepEqual(applied?.spec?.mode, {
    ...spec.mode,
    replicated: { replicas: exactInteger(2n ** 60n) },
  });
  assert.equal(Number(applied?.spec?.task?.resources?.swapBytes), -(2 ** 62));
});

test('an object that is too large is refused when it is written, and a batch can go on', async () => {
  const { store } = localStore();
  await store.batch([config('large', 2e6), config('small', 1)], (tx, object) => {
    if (object.id === 'small') tx.create('config', object);
    else assert.throws(() => tx.create('config', object), { code: 'SWM_INVALID_ARGUMENT' });
  });
  assert.equal(
    store.view((tx) => tx.count('config')),
    1,
  );
});

test('large objects are proposed, and written to a snapshot, a few at a time', async () => {
  const { store, proposer } = localStore();
  const configs = Array.from({ length: 30 }, (_, i) => config(`c${i}`, 1e6));
  proposer.hold();
  const written = store.batch(configs, (tx, object) => tx.create('config', object));
  for (let turn = 0; turn < 100; turn++) await new Promise(setImmediate);
  assert.equal(proposer.inFlight, 17);
  proposer.release();
  await written;
  for await (const chunk of store.snapshot()) assert.ok(chunk.length < 2e6, `${chunk.length}`);
});

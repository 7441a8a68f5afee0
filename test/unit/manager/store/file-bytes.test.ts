import assert from 'node:assert/strict';
import { test } from 'node:test';
import { filesOverLimits } from '../../../../manager/admission/secret.ts';
import { fileBytes } from '../../../../manager/store/encoding/sizes.ts';
import type { ReadTx } from '../../../../manager/store/types.ts';
import { Config } from '../../../../proto/gen/swarm/objects.ts';
import { localStore } from '../../../support/local-store.ts';

const config = (id: string, bytes: number) =>
  Config.fromPartial({ id, spec: { annotations: { name: id }, data: Buffer.alloc(bytes) } });

function assertTotal(tx: ReadTx) {
  const sum = [...tx.all('config')].reduce((total, { spec }) => total + fileBytes(spec), 0);
  assert.equal(tx.fileBytes('config'), sum);
}

test('the size of all configs follows proposed and committed writes', async () => {
  const { store } = localStore();
  await store.batch(['a', 'b'], (tx, id) => tx.create('config', config(id, 100)));
  await store.update((tx) => {
    tx.create('config', config('c', 1_000));
    tx.update('config', { ...tx.get('config', 'a')!, spec: config('a', 10).spec });
    tx.remove('config', 'b');
    assertTotal(tx);
  });
  store.view(assertTotal);
});

test('checking the limits of one config visits no other', () => {
  localStore().store.view((tx) => {
    tx.all = () => assert.fail('all configs were visited');
    assert.deepEqual([...filesOverLimits(tx, 'config', 'a', config('a', 1).spec!)], []);
  });
});

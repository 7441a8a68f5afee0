import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stampOf } from '../../../manager/index.ts';
import { makeCurrent } from '../../../manager/volumes/adopt.ts';
import { volumeRecord } from '../findings/volume-record.ts';
import { World } from '../findings/world.ts';

test("a recovered volume keeps its own data ID, so it cannot supersede a living original's", async () => {
  const owners = [{ service: 'db', slot: 1 }];
  const lost = volumeRecord('lost-alpha', 'data', { owners });
  const restored = volumeRecord('n', 'data');
  const claim = await new World().store.update((tx) => {
    for (const one of [lost, restored]) tx.create('claim', one);
    makeCurrent(tx, restored, lost);
    return tx.get('claim', restored.id)!;
  });
  assert.deepEqual([stampOf(claim)?.id, claim.owners], [restored.stamp?.id, owners]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { completeRestore } from '../../../../../manager/data/operations/sources/restore/steps.ts';
import { makeCurrent } from '../../../../../manager/data/records/adopt.ts';
import { stampOf } from '../../../../../manager/index.ts';
import { succeeds } from '../../../../../manager/model/volumes/copies/standby-home.ts';
import { BackupRun, BackupRun_Type } from '../../../../../proto/gen/swarm/backups.ts';
import { volumeRecord } from '../../health/findings/volume-record.ts';
import { World } from '../../health/findings/world.ts';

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

test("a recovered volume never overwrites the lost cluster's standby copy", async () => {
  const lost = volumeRecord('lost-alpha', 'data', { owners: [{ service: 'db', slot: 1 }] });
  const standby = { dataId: lost.stamp!.id, generation: 1 };
  const volumes = [{ name: 'data' }];
  const run = BackupRun.fromPartial({
    id: 'r',
    type: BackupRun_Type.RESTORE,
    nodeId: 'n',
    volumes,
  });
  await new World().store.update((tx) => {
    const home = () => tx.get('claim', 'n/data')!;
    for (const one of [lost, volumeRecord('n', 'data')]) tx.create('claim', one);
    tx.create('backupRun', run);
    completeRestore(tx, tx.get('backupRun', 'r')!, [], 0);
    assert.deepEqual([home().owners, succeeds(home(), standby)], [lost.owners, false]);
    makeCurrent(tx, home());
    assert.ok(!succeeds(home(), standby));
  });
});

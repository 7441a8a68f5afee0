import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StoredBackup } from '../../../../../common/data/backups/stored-backup.ts';
import { provenanceOf } from '../../../../../manager/model/volumes/copies/provenance.ts';
import { Lineage } from '../../../../../proto/gen/swarm/volumes.ts';
import { backupBench } from '../backups/backup-bench.ts';
import { backup, LostWorld } from './lost-world.ts';

type Fields = Parameters<LostWorld['record']>[0];

const of = (dataId: string, at: number, generation = 1, lineage?: Lineage) =>
  backup('data', at, { version: { dataId, generation, lineage } });

function history(snapshots: number, branch = 'main', lastFull = 0, files = 10): Lineage {
  const branches = [
    { id: 'main', first: 1 },
    ...(branch === 'main' ? [] : [{ id: branch, first: 2 }]),
  ];
  return Lineage.fromPartial({ snapshots, branches, lastFull, size: { files, bytes: files } });
}

/** The chosen backup with its notes, or why there is none. The state is from time 100. */
function choice(record: Fields, ...backups: StoredBackup[]): string {
  const world = new LostWorld();
  world.service('db', ['data']);
  world.record({ ...record, stamp: { id: 'x', ...record?.stamp } });
  const {
    Volumes: [chosen],
    LostVolumes: [lost],
  } = world.recover(backups);
  return chosen ? [chosen.BackupID, ...chosen.Notes].join(': ') : `${lost?.Reason}`;
}

test('a volume that was created again never gets the deleted data', () => {
  assert.match(choice({}, of('deleted', 50)), /^its backups are of other data.*data@50/);
  assert.equal(choice({}, of('deleted', 60), of('x', 50)), 'data@50');
  assert.match(choice({}, of('x', 50), of('next', 200)), /^data@200: .*other data after the state/);
});

test('a backup without an ID is restored unless the records show that it is of earlier data', () => {
  const meta = { createdAt: new Date(40) };
  assert.match(choice({ meta }, backup('data', 50)), /^data@50: the backup has no data ID/);
  assert.match(choice({ meta }, backup('data', 30)), /older than its record/);
  assert.match(choice({ meta, stamp: { generation: 2 } }, backup('data', 30)), /^data@30/);
  assert.match(choice({}, backup('data', 30), of('deleted', 50)), /^its backups are of other data/);
});

test('a restored or adopted volume finds its data until it has a backup of its own', () => {
  const restored = { stamp: { generation: 2 }, provenance: { generation: 2, backupId: 'data@20' } };
  assert.match(choice(restored, of('old', 20), of('x', 50)), /^data@20: .*restored from this/);
  assert.equal(choice(restored, of('old', 20), of('x', 60, 2)), 'data@60');
  const renamed = { provenance: { backupId: 'other@20' } };
  assert.match(choice(renamed, backup('other', 20)), /^other@20/);
  const adopted = {
    stamp: { generation: 2 },
    provenance: { generation: 2, dataIds: ['own', 'x'] },
  };
  assert.match(choice(adopted, of('own', 20), of('x', 50)), /^data@20/);
});

test('a restore and an adoption record where the data came from', async (t) => {
  const bench = await backupBench(t);
  const provenance = (id: string) => bench.store.view((tx) => provenanceOf(tx, bench.claim(id)!));
  const { backupId } = (await bench.backUp())().volumes[0]!;
  await bench.restore();
  assert.deepEqual(
    [provenance('a/data')?.backupId, provenance('a/data')?.generation],
    [backupId, 2],
  );
  await bench.report('b', { id: 'own' });
  await bench.adopt('b');
  assert.deepEqual(provenance('b/data')?.dataIds, ['own', 'data']);
});

test("of a forked history, the recorded home's branch wins, unless a user chose another", () => {
  const home = { stamp: { lineage: history(3) } };
  const own = of('x', 40, 1, history(2));
  assert.match(choice(home, own, of('x', 50, 1, history(4, 'fork'))), /^data@40: .*data@50/);
  assert.equal(choice(home, own, of('x', 200, 1, history(4))), 'data@200');
  assert.equal(choice(home, own, of('x', 200, 2, history(2, 'promoted'))), 'data@200');
});

test('the plan names the last full backup of an emptied volume', () => {
  const emptied = history(3, 'main', 2, 0);
  const backups = [of('x', 30, 1, history(1)), of('x', 40, 1, history(2)), of('x', 50, 1, emptied)];
  assert.match(
    choice({ stamp: { lineage: emptied } }, ...backups),
    /^data@50: .*--backup data@40 data/,
  );
});

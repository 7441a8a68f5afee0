import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Retention } from '../../../../../proto/gen/swarm/protection.ts';
import {
  type CatalogEntry,
  entryOf,
  formatTags,
  usableGroups,
} from '../../../../../worker/engine/data/restic/catalog.ts';
import { expiredBackups } from '../../../../../worker/engine/data/restic/retention.ts';

function backup(time: string, changes: Partial<CatalogEntry> = {}): CatalogEntry {
  const takenAtMs = Date.parse(time);
  return {
    ...{ id: time, clusterId: 'c', snapshotId: time, volume: 'db', stack: '', group: ['db'] },
    ...{ attempt: 'a', entries: 2, diskBytes: 3, bytes: 4, isWhole: true },
    ...{ takenAtMs, storedAtMs: takenAtMs, ...changes },
  };
}

function pair(time: string, changes: Partial<CatalogEntry> = {}): CatalogEntry[] {
  const group = ['db', 'wal'];
  return group.map((volume) => backup(time, { group, volume, ...changes }));
}

function expired(entries: CatalogEntry[], keep: Partial<Retention>, volumes = ['db']): string[] {
  const expiry = { clusterId: 'c', volumes, keep: Retention.fromPartial(keep) };
  return expiredBackups(entries, expiry, Date.parse('2030')).map(({ id }) => id);
}

test('tags round-trip, and a short count marks a backup as partial', () => {
  const entry = backup('2024', { stack: 'a,b&volume=x +%' });
  const summary = { files_new: 1, dirs_new: 1, total_bytes_processed: 4 };
  const snapshot = { id: '2024', time: '2024', tags: formatTags(entry).join().split(','), summary };
  assert.deepEqual(entryOf(snapshot), entry);
  assert.equal(entryOf({ ...snapshot, summary: { ...summary, files_new: 0 } })?.isWhole, false);
  assert.equal(entryOf({ ...snapshot, tags: ['swarm-ts=2'] }), undefined);
});

test('two attempts at a snapshot never form a group', () => {
  const retry = pair('2024', { attempt: 'b', storedAtMs: Date.parse('2025') }).slice(1);
  assert.deepEqual(usableGroups([...retry, ...pair('2024')]), [pair('2024')]);
  assert.deepEqual(usableGroups([...retry, ...pair('2024').slice(0, 1)]), [retry]);
});

test('each rule keeps the newest backup of its periods', () => {
  // 2024-02-05 is a Monday.
  const times = [
    '2024-02-05T10:30Z',
    '2024-02-05T10:00Z',
    '2024-02-05T00:00Z',
    '2024-02-04',
    '2024-01-29',
    '2023',
  ];
  const kept = (keep: Partial<Retention>) => {
    const gone = expired(times.map((time) => backup(time)).reverse(), keep);
    return times.flatMap((time, at) => (gone.includes(time) ? [] : at));
  };
  assert.deepEqual(kept({}), [0, 1, 2, 3, 4, 5]);
  assert.deepEqual(kept({ hourly: 2 }), [0, 2]);
  assert.deepEqual(kept({ daily: 3 }), [0, 3, 4]);
  assert.deepEqual(kept({ weekly: 3 }), [0, 3, 5]);
  assert.deepEqual(kept({ monthly: 2 }), [0, 4]);
  assert.deepEqual(kept({ last: 2, yearly: 9 }), [0, 1, 5]);
});

test("a backup after an accident does not expire that night's backup", () => {
  const times = ['2029-12-31T03:00Z', '2029-12-31T10:00Z', '2029-12-31T10:05Z'];
  const entries = times.map((time) => backup(time));
  assert.deepEqual(expired(entries, { daily: 7 }), [times[1]]);
  assert.equal(expired(entries, { last: 1 }).length, 2);
});

test('incomplete, partial and future backups displace nothing', () => {
  const entries = [
    ...pair('2020').slice(1),
    ...pair('2021'),
    ...pair('2022').slice(1),
    ...pair('2023', { isWhole: false }),
    ...pair('2099'),
  ];
  assert.deepEqual(expired(entries, { last: 1 }, ['db', 'wal']), ['2020']);
});

test('other clusters, owners and volumes are left alone', () => {
  const others = [{ clusterId: 'lost' }, { stack: 'former' }, { volume: 'x', group: ['x'] }];
  const entries = others.map((changes, at) => backup(`201${at}`, changes));
  entries.push(...pair('2020'), ...pair('2021'), backup('2022'), backup('2023'));
  assert.deepEqual(expired(entries, { last: 1 }), ['2022']);
  // The last backup of wal keeps its group whole.
  assert.deepEqual(expired(entries, { last: 1 }, ['db', 'wal']), ['2020', '2020', '2022']);
});

test("the cluster's state expires without a volume", () => {
  const entries = ['2020', '2021'].map((time) => backup(time, { volume: '', group: [] }));
  assert.deepEqual(expired(entries, { last: 1 }, []), ['2020']);
});

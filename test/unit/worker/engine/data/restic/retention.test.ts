import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Expiry } from '../../../../../../common/data/backups/jobs.ts';
import { Retention } from '../../../../../../proto/gen/swarm/protection.ts';
import {
  type DataVersion,
  KeptCopy_Reason,
  type Lineage,
} from '../../../../../../proto/gen/swarm/volumes.ts';
import {
  type CatalogEntry,
  entryOf,
  formatTags,
  usableGroups,
} from '../../../../../../worker/engine/data/restic/catalog.ts';
import { reviewBackups } from '../../../../../../worker/engine/data/restic/retention.ts';

/** One branch, on which the count of snapshots is the time in minutes. */
function versionAt(time: string, changes: Partial<Lineage> = {}, dataId = 'x'): DataVersion {
  const size = { files: 10, bytes: 10 };
  const lineage = {
    snapshots: Date.parse(time) / 60_000,
    branches: [{ id: 'b', first: 1 }],
    size,
    peak: size,
  };
  return { dataId, generation: 1, lineage: { ...lineage, lastFull: 0, takenAtMs: 0, ...changes } };
}

function backup(time: string, changes: Partial<CatalogEntry> = {}): CatalogEntry {
  const takenAtMs = Date.parse(time);
  return {
    ...{ id: time, clusterId: 'c', snapshotId: time, volume: 'db', stack: '', group: ['db'] },
    ...{ attempt: 'a', entries: 2, diskBytes: 3, bytes: 4, isWhole: true },
    ...{ takenAtMs, storedAtMs: takenAtMs, version: versionAt(time), ...changes },
  };
}

function pair(time: string, changes: Partial<CatalogEntry> = {}): CatalogEntry[] {
  const group = ['db', 'wal'];
  return group.map((volume) => backup(time, { group, volume, ...changes }));
}

function expired(entries: CatalogEntry[], keep: Partial<Retention>, volumes = ['db']): string[] {
  const expiry = { clusterId: 'c', volumes, keep: Retention.fromPartial(keep) };
  return reviewBackups(entries, expiry, Date.parse('2030')).expired.map(({ id }) => id);
}

test('tags round-trip, and a short count marks a backup as partial', () => {
  const entry = backup('2024', { stack: 'a,b&volume=x +%', trigger: 'manual' });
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

for (const trigger of ['manual', undefined] as const) {
  test(`a backup with the trigger ${trigger} lasts a week, and displaces no scheduled one`, () => {
    const day = (date: string) => [
      backup(`${date}T03:00Z`, { trigger: 'schedule' }),
      backup(`${date}T10:00Z`, { trigger }),
      backup(`${date}T10:01Z`, { trigger }),
    ];
    const entries = ['2029-12-24', '2029-12-25', '2029-12-31'].flatMap(day);
    assert.deepEqual(expired(entries, { daily: 7, weekly: 4 }), ['2029-12-24T10:00Z']);
    assert.deepEqual(expired(day('2029-12-31'), { last: 1, daily: 1 }), []);
    assert.deepEqual(expired(day('2029-12-31'), { last: 1 }), ['2029-12-31T10:00Z']);
  });
}

test('scheduled backups do not push a recent manual one out of a count', () => {
  const later = ['2029-12-30', '2029-12-31'].map((time) => backup(time, { trigger: 'schedule' }));
  const entries = [backup('2029-12-29', { trigger: 'manual' }), ...later];
  assert.deepEqual(expired(entries, { last: 1 }), ['2029-12-30']);
});

test("a script's manual backups level off", () => {
  const remaining = (intervalMs: number) => {
    const entries = Array.from({ length: 400 }, (_, at) =>
      backup(new Date(Date.parse('2030') - at * intervalMs).toISOString(), { trigger: 'manual' }),
    );
    return entries.length - expired(entries, { daily: 7 }).length;
  };
  assert.deepEqual([remaining(3_600_000), remaining(60_000)], [7 * 24, 200]);
});

test("a backup after an accident does not expire that night's backup", () => {
  const times = ['2029-12-31T03:00Z', '2029-12-31T10:00Z', '2029-12-31T10:05Z'];
  const entries = times.map((time) => backup(time, { trigger: 'schedule' }));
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

/** With `keep last=1`: what is left, each with the reason why it is kept. */
function remaining(entries: CatalogEntry[], more: Partial<Expiry> = {}): string {
  const expiry = {
    clusterId: 'c',
    volumes: ['db', 'wal'],
    keep: Retention.fromPartial({ last: 1 }),
    ...more,
  };
  const { expired, kept } = reviewBackups(entries, expiry, Date.parse('2030'));
  const reasonOf = ({ id, volume }: CatalogEntry) =>
    kept.find((one) => one.backupId === id && one.volume === volume)?.reason;
  return entries
    .filter((entry) => !expired.includes(entry))
    .map((entry) => [entry.id, KeptCopy_Reason[reasonOf(entry) as number]].join(' ').trim())
    .join(', ');
}

const emptiedAfter = (time: string, full: string, files = 0) =>
  backup(time, {
    version: versionAt(time, {
      lastFull: Date.parse(full) / 60_000,
      size: { files, bytes: files },
    }),
  });

test('the series of another data ID keeps its last backup', () => {
  const next = (time: string) => backup(time, { version: versionAt(time, {}, 'y') });
  assert.equal(
    remaining([backup('2021'), backup('2022'), next('2023'), next('2024')]),
    '2022 DIVERGED, 2024',
  );
});

test('a rewound home whose count has overtaken the last backup does not expire it', () => {
  const branches = [
    { id: 'b', first: 1 },
    { id: 'c', first: Date.parse('2021') / 60_000 + 1 },
  ];
  const rewound = backup('2023', { version: versionAt('2023', { branches }) });
  assert.equal(remaining([backup('2021'), backup('2022'), rewound]), '2022 DIVERGED, 2023');
});

test('backups without a lineage go only by name', () => {
  const old = ['2021', '2022'].map((time) => backup(time, { version: undefined }));
  assert.equal(remaining([...old, backup('2023')]), '2021 UNKNOWN, 2022 UNKNOWN, 2023');
  assert.equal(remaining([...old, backup('2023')], { named: ['2021'] }), '2022 UNKNOWN, 2023');
});

test('the last full backup of an emptied volume stays, unless the volume may shrink', () => {
  const entries = [
    backup('2021'),
    backup('2022'),
    emptiedAfter('2023', '2022'),
    emptiedAfter('2024', '2022'),
  ];
  assert.equal(remaining(entries), '2022 EMPTIED, 2024');
  assert.equal(remaining(entries, { mayShrink: ['db'] }), '2024');
  const dismissed = [
    { volume: 'db', reason: KeptCopy_Reason.EMPTIED, version: versionAt('2022'), backupId: '2022' },
  ];
  assert.equal(remaining(entries, { named: ['2022'], dismissed }), '2024');
});

test('a volume that is emptied again keeps one backup, the fullest', () => {
  const twice = (files: number) => [
    backup('2021'),
    emptiedAfter('2022', '2021', files),
    emptiedAfter('2023', '2022'),
  ];
  assert.equal(remaining(twice(10)), '2022 EMPTIED, 2023');
  assert.equal(remaining(twice(9)), '2021 EMPTIED, 2023');
});

test('a kept backup keeps its group', () => {
  const [db, wal] = pair('2022') as [CatalogEntry, CatalogEntry];
  const { version } = emptiedAfter('2022', '2021');
  assert.equal(
    remaining([...pair('2021'), { ...db, version }, wal]),
    '2021 EMPTIED, 2021, 2022, 2022',
  );
});

test("each node's copy, and the extra backups of the state, are series of their own", () => {
  const onNode = (time: string, series: string) =>
    backup(time, { series, version: versionAt(time, {}, series) });
  const copies = [
    onNode('2021', 'a'),
    onNode('2022', 'a'),
    onNode('2023', 'b'),
    onNode('2024', 'b'),
  ];
  assert.deepEqual(expired(copies, { last: 2 }), []);
  assert.deepEqual(expired(copies, { last: 1 }), ['2021', '2023']);
  const state = { volume: '', group: [], version: undefined };
  const extra = ['2023', '2024', '2025'].map((time) => backup(time, { ...state, series: 'extra' }));
  const regular = ['2021', '2022'].map((time) => backup(time, state));
  assert.deepEqual(expired([...regular, ...extra], { last: 2 }, []), ['2023']);
});

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { link, mkdir, truncate, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { measureStorage } from '../../../../worker/engine/disk/storage.ts';
import { tempDir } from '../../../support/cleanup.ts';

test('each file of a state directory is counted once, as du counts it', async (t) => {
  const state = await tempDir(t);
  const files = [
    'volumes/db/_data/sparse',
    'volumes/old/_data/rows',
    'volumes/.standby/1f/_data/rows',
    'volumes/.snapshots/db/index',
    'log-spools/c/spool.log',
    'restic/cache/index',
    'buildkit/cache.db',
    'ballast',
  ];
  for (const path of files.map((file) => join(state, file))) {
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, 'x');
  }
  await mkdir(`${state}/build/contexts/blobs`, { recursive: true });
  await truncate(`${state}/volumes/db/_data/sparse`, 2 ** 30);
  await link(`${state}/volumes/old/_data/rows`, `${state}/volumes/db/_data/link`);
  await writeFile(Buffer.from(`${state}/volumes/db/_data/\xff`, 'latin1'), 'not UTF-8');

  const { Storage } = await measureStorage(
    {
      dirs: { state },
      runtime: { snapshots: { mounts: async () => [] } },
      table: { all: () => [] },
      standbys: { list: async () => [{ name: 'books', dir: '1f' }] },
    },
    ['old'],
  );
  assert.equal(
    Storage.reduce((sum, { Size }) => sum + Size, 0),
    Number.parseInt(execFileSync('du', ['-sxB1', state], { encoding: 'utf8' }), 10),
  );
  assert.deepEqual(
    Storage.map(({ Kind, Name }) => (Name ? `${Kind} ${Name}` : Kind)),
    [
      'backup-cache',
      'kept-copies old',
      'log-spools',
      'node-state',
      'snapshots db',
      'standby-copies books',
      'unknown',
      'volumes db',
    ],
  );
});

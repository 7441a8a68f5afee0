// @needs image:postgres image:redis

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, beforeEach, describe, type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { eventually } from '../../support/eventually.ts';
import { buildDebianImage } from '../../support/lab/debian-images.ts';
import {
  cannotMount,
  onFilesystem,
  removeAll,
  runTask,
  shell,
  take,
} from '../../unit/worker/engine/data/snapshot/snapshot-lab.ts';
import {
  MMAP,
  POSTGRES,
  PYTHON,
  PYTHON_BINDS,
  SQLITE,
} from '../../unit/worker/engine/data/snapshot/writers.ts';
import { Lab, skipReason as skip } from '../../unit/worker/engine/harness.ts';
import { once } from '../../unit/worker/engine/rootfs.ts';

const SNAPSHOTS = 20;
const run = promisify(execFile);
let lab: Lab;
/** Mounted at /work. It has the file `acks`, and the copies under test. */
let work: string;

const acknowledged = () => statSync(join(work, 'acks')).size;

/** `check` verifies the copies in `work`, and returns the number of writes that they hold. */
async function checkSnapshots(
  t: TestContext,
  volumes: string[],
  check: () => Promise<string>,
): Promise<void> {
  const pauses: number[] = [];
  let held = 0;
  // Recovery changes the files, and the next snapshot builds on this one.
  const action = async (dataOf: (volume: string) => string) => {
    for (const name of volumes) await run('cp', ['-a', dataOf(name), join(work, name)]);
  };
  for (let count = 1; count <= SNAPSHOTS; count++) {
    await eventually(() => assert.ok(acknowledged() > held, 'the writer makes no progress'));
    const expected = acknowledged();
    const purpose = count % 5 === 0 ? 'backup' : 'standby';
    pauses.push((await take(lab.engine, volumes, { action, purpose })).pausedMs);
    held = Number(await check());
    assert.ok(held >= expected, `snapshot ${count} has ${held} of ${expected} writes`);
    for (const name of volumes) rmSync(join(work, name), { recursive: true });
  }
  t.diagnostic(`${held} writes; pauses of ${Math.min(...pauses)} to ${Math.max(...pauses)} ms`);
}

async function checkPython(t: TestContext, { check, volumes, write }: typeof MMAP): Promise<void> {
  const binds = [...PYTHON_BINDS, `${work}:/work`, ...volumes.map((name) => `${name}:/${name}`)];
  await runTask(lab.engine, 'db', binds, { Cmd: [PYTHON, '-c', write] });
  await checkSnapshots(
    t,
    volumes,
    async () => (await run(PYTHON, ['-c', check], { cwd: work })).stdout,
  );
}

describe('snapshots are intact, and hold every acknowledged write', { skip }, () => {
  before(async () => {
    lab = await Lab.open();
  });
  beforeEach(() => {
    work = mkdtempSync(join(lab.dir, 'work-'));
    writeFileSync(join(work, 'acks'), '');
    for (const path of [work, join(work, 'acks')]) chmodSync(path, 0o777);
  });
  afterEach(() => removeAll(lab.engine));
  after(() => lab?.close());

  test('PostgreSQL under pgbench, with its WAL on a second volume', async (t) => {
    const { engine } = lab;
    await engine.images.import(once((await buildDebianImage('postgres')).layer), {
      repo: 'postgres',
    });
    const body = { Image: 'postgres', User: 'postgres', Env: POSTGRES.env };
    await runTask(engine, 'db', ['pg:/pg', 'wal:/wal', `${work}:/work`], body);
    await runTask(engine, 'check', [`${work}:/work`], body);
    for (const name of POSTGRES.volumes) chmodSync(engine.volumes.inspect(name).mountpoint, 0o777);
    await shell(engine, 'db', POSTGRES.write);
    await checkSnapshots(t, POSTGRES.volumes, () => shell(engine, 'check', POSTGRES.check));
    await shell(engine, 'db', 'pidof pgbench');
  });

  test('SQLite in WAL mode', (t) => checkPython(t, SQLITE));

  test('mappings of two volumes', (t) => checkPython(t, MMAP));

  test('SQLite in WAL mode, on btrfs', { skip: cannotMount('btrfs') }, (t) =>
    onFilesystem(lab, { type: 'btrfs', mib: 2_048 }, () => checkPython(t, SQLITE)),
  );

  test('mappings of two volumes, on XFS', { skip: cannotMount('xfs') }, (t) =>
    onFilesystem(lab, { type: 'xfs', mib: 512 }, () => checkPython(t, MMAP)),
  );
});

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { hasDiskSpace } from '../../../../common/system/storage/free-space.ts';
import { DiskFault } from '../../../../proto/gen/swarm/types.ts';
import { acceptsWrites, diskStateNow, diskStateOf } from '../../../../swarmd/machine/disk-state.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

test('a file system has room while neither space nor files run out', {
  skip: process.getuid?.() === 0 ? false : 'mounting a small file system takes root',
}, async () => {
  const dir = await mkdtemp(join(tmpdir(), 'disk-room-'));
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=8m,nr_inodes=300', 'tmpfs', dir]);
  const fault = async () => (await diskStateNow(new VirtualClock(), dir)).diskFault;
  try {
    execFileSync('mount', ['-o', 'remount,ro', dir]);
    assert.deepEqual([await fault(), await acceptsWrites(dir)], [DiskFault.READ_ONLY, false]);
    execFileSync('mount', ['-o', 'remount,rw', dir]);
    assert.deepEqual([await fault(), await acceptsWrites(dir)], [undefined, true]);
    assert.equal(await hasDiskSpace(dir), true);
    const ballast = join(dir, 'ballast');
    await writeFile(ballast, Buffer.alloc(7.9 * 1024 * 1024));
    assert.equal(await hasDiskSpace(dir), false);
    assert.equal(await fault(), DiskFault.FULL);
    await rm(ballast);
    assert.equal(await hasDiskSpace(dir), true);
    await Promise.all(Array.from({ length: 250 }, (_, i) => writeFile(join(dir, `${i}`), '')));
    assert.equal(await hasDiskSpace(dir), false);
  } finally {
    execFileSync('umount', [dir]);
    await rm(dir, { recursive: true });
  }
  assert.equal(await hasDiskSpace(dir), true, 'nobody can tell');
});

test('a disk stays full until a manager could resume on it, and inodes count as usage', () => {
  const disk = (bavail: number, ffree: number) => ({
    bsize: 2 ** 20,
    blocks: 1_000,
    bfree: bavail,
    bavail,
    files: 1_000,
    ffree,
  });
  assert.deepEqual(diskStateOf(disk(10, 500)), { diskUsedPercent: 99 });
  assert.equal(diskStateOf(disk(10, 500), DiskFault.FULL).diskFault, DiskFault.FULL);
  assert.equal(diskStateOf(disk(40, 500), DiskFault.FULL).diskFault, undefined);
  assert.deepEqual(diskStateOf(disk(500, 0)), {
    diskUsedPercent: 100,
    diskFault: DiskFault.NO_INODES,
  });
});

// Standby copies on a small ext4 filesystem, which loses power or fills up.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { kernelLacks } from '../../support/skips.ts';
import {
  crashDuringPromotion,
  crashDuringSync,
  type Disk,
} from '../../unit/worker/engine/data/standby/crashes.ts';
import { pathOn, standbyPair } from '../../unit/worker/engine/data/standby/pair.ts';
import { AS_ROOT, MIB, scratch } from '../../unit/worker/engine/data/transfer/trees.ts';

const WITH_LOOP = {
  skip: AS_ROOT.skip || (!fs.existsSync('/dev/loop-control') && kernelLacks('loop devices')),
};

/** Without periodic commits, only what was synced reaches the image. */
function mount(image: string): string {
  const dir = `${image}.mount`;
  fs.mkdirSync(dir);
  execFileSync('mount', ['-o', 'loop,commit=600,noauto_da_alloc', image, dir]);
  return dir;
}

const unmount = (dir: string) => execFileSync('umount', ['--lazy', dir]);

function loopDisk(t: TestContext, mib = 16): Disk {
  t.after(() => unmount(dir));
  const image = join(scratch(t), 'disk');
  execFileSync('mkfs.ext4', ['-q', '-m0', '-E', 'lazy_itable_init=0', image, `${mib}M`]);
  const dir = mount(image);
  let count = 0;
  return {
    dir,
    capture() {
      const copy = `${image}-${count++}`;
      // Writeback during the copy would tear it.
      do fs.copyFileSync(image, copy);
      while (!fs.readFileSync(image).equals(fs.readFileSync(copy)));
      return async (check) => {
        const recovered = mount(copy);
        await check(recovered).finally(() => unmount(recovered));
        fs.rmSync(copy);
      };
    },
  };
}

test('power loss during a first copy', WITH_LOOP, (t) => crashDuringSync(t, loopDisk(t), true));

test('power loss during an update', WITH_LOOP, (t) => crashDuringSync(t, loopDisk(t), false));

test('power loss during a promotion', WITH_LOOP, (t) => crashDuringPromotion(t, loopDisk(t)));

test('a sync that does not fit names the cause, and keeps the last copy', WITH_LOOP, async (t) => {
  const { a, b, promote, sync, trees } = await standbyPair(t, ['data'], {
    dir: loopDisk(t, 64).dir,
  });
  const table = pathOn(a, 'data', 'table');
  fs.writeFileSync(table, randomBytes(35 * MIB));
  await sync('fits');
  const last = trees(a);
  // The first is noticed only while its journal is written.
  for (const mib of [35, 70]) {
    fs.writeFileSync(table, randomBytes(mib * MIB));
    await assert.rejects(sync(`${mib}`), {
      code: 'SWM_RESOURCE_EXHAUSTED',
      message: /node b: not enough disk space for the standby copy of data/,
    });
  }
  await promote('fits');
  assert.deepEqual(trees(b), last);
});

test("a standby copy leaves the headroom of its node's own snapshots", WITH_LOOP, async (t) => {
  const { dir } = loopDisk(t, 64);
  const { a, sync } = await standbyPair(t, ['data'], { dir });
  const { bavail, blocks, bsize } = fs.statfsSync(dir);
  const bytes = Math.floor(bavail - 0.08 * blocks) * bsize;
  fs.writeFileSync(pathOn(a, 'data', 'table'), randomBytes(bytes));
  await assert.rejects(sync('large'), /not enough disk space for the standby copy/);
});

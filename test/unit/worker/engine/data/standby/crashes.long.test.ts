import { execFileSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { AS_ROOT, scratch } from '../transfer/trees.ts';
import { crashDuringPromotion, crashDuringSync, type Disk } from './crashes.ts';

/** Keeps unsynced writes, as after a kill. test/e2e/long/standby-disks.test.ts loses them. */
function cachedDisk(t: TestContext): Disk {
  const [dir, images] = [scratch(t), scratch(t)];
  return {
    dir,
    capture() {
      const copy = mkdtempSync(join(images, 'image-'));
      execFileSync('cp', ['-a', `${dir}/.`, copy]);
      return (check) => check(copy);
    },
  };
}

test('a crash during a sync leaves one whole snapshot of the group', AS_ROOT, (t) =>
  crashDuringSync(t, cachedDisk(t), false),
);

test('a crash during a promotion leaves all of the group promoted, or none', AS_ROOT, (t) =>
  crashDuringPromotion(t, cachedDisk(t)),
);

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, statfsSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { unlessAborted, waitFor } from '../../../common/async/abort.ts';
import { RACY_MS } from '../../../worker/engine/data/transfer/send/file-stamp.ts';
import { DEADLINE_MS, eventually } from '../../support/eventually.ts';
import { CopyPair, checkRandomEdits } from '../../unit/worker/engine/data/snapshot/copy-pair.ts';
import {
  cannotMount,
  isFrozen,
  onFilesystem,
  runTask,
  shell,
  storedSnapshots,
  type Take,
  take,
  volumesDir,
} from '../../unit/worker/engine/data/snapshot/snapshot-lab.ts';
import {
  DIRECT_WRITES,
  PYTHON,
  PYTHON_BINDS,
} from '../../unit/worker/engine/data/snapshot/writers.ts';
import { MIB, plantTree } from '../../unit/worker/engine/data/transfer/trees.ts';
import { Lab, skipReason } from '../../unit/worker/engine/harness.ts';

let lab: Lab;

const snapshot = (options?: Take) => take(lab.engine, ['data'], options);
const dd = (name: string, mib: number) =>
  `dd if=/dev/urandom of=/data/${name} bs=1M count=${Math.floor(mib)} conv=notrunc,fsync`;
const write = (name: string, mib: number) => shell(lab.engine, 'db', dd(name, mib));

function freeMib(): number {
  const { bavail, bsize } = statfsSync(volumesDir(lab));
  return (bavail * bsize) / MIB;
}

function diskTest(
  title: string,
  disk: Parameters<typeof onFilesystem>[1],
  action: () => Promise<void>,
): void {
  test(`${disk.type}: ${title}`, { skip: cannotMount(disk.type) }, () =>
    onFilesystem(lab, disk, async () => {
      await runTask(lab.engine, 'db', ['data:/data']);
      await action();
    }),
  );
}

before(async () => {
  if (!skipReason) lab = await Lab.open();
});
after(() => lab?.close());

for (const type of ['ext4', 'xfs', 'btrfs'] as const) {
  diskTest('copies are exact', { type, mib: 512 }, async () => {
    const pair = new CopyPair(volumesDir(lab), type !== 'ext4');
    plantTree(pair.source);
    await pair.sync();
    await checkRandomEdits(volumesDir(lab), type !== 'ext4', 60);
  });
}

const SMALL = { type: 'ext4', mib: 100 } as const;

for (const [kind, script] of Object.entries(DIRECT_WRITES)) {
  diskTest(`a slow ${kind} direct write is not missed`, SMALL, async () => {
    await write('file', 1);
    const file = join(volumesDir(lab), 'data/_data/file');
    const { ctimeMs } = statSync(file);
    const Path = execFileSync('findmnt', ['-no', 'SOURCE', volumesDir(lab)])
      .toString()
      .trim();
    const HostConfig = {
      Binds: ['data:/data', ...PYTHON_BINDS],
      BlkioDeviceWriteBps: [{ Path, Rate: MIB / 8 }],
    };
    await runTask(lab.engine, 'slow', [], { HostConfig, Cmd: [PYTHON, '-c', script] });
    const written = lab.engine.wait('slow', 'not-running');
    await eventually(() => {
      const changedAt = statSync(file).ctimeMs;
      assert.ok(changedAt > ctimeMs && changedAt < Date.now() - RACY_MS);
    });
    await snapshot();
    assert.equal((await written).exitCode, 0);
    await snapshot({
      action: (dataOf) =>
        assert.ok(readFileSync(join(dataOf('data'), 'file')).equals(readFileSync(file))),
    });
  });
}

diskTest('a snapshot that would not fit is refused', SMALL, async () => {
  await write('big', 45);
  await assert.rejects(snapshot(), /not enough disk space for a snapshot: it needs 45.* more/);
  assert.deepEqual(storedSnapshots(lab), []);
});

diskTest('so is one with too many files', { ...SMALL, flags: ['-N', '1000'] }, async () => {
  await shell(lab.engine, 'db', 'cd /data; touch $(seq 600)');
  await assert.rejects(snapshot(), /not enough inodes/);
});

diskTest('a volume that outgrows the disk meanwhile ends the snapshot', SMALL, async () => {
  const [before, after] = [
    ['sh', '-c', dd('dump', 45)],
    ['touch', '/data/after'],
  ];
  const hooks = [{ service: 'db', before, after, timeoutMs: DEADLINE_MS }];
  await assert.rejects(snapshot({ hooks }), /not enough disk space/);
  assert.deepEqual([storedSnapshots(lab), isFrozen(lab.engine, 'db')], [[], false]);
  await shell(lab.engine, 'db', 'test -e /data/after');
  await write('more', 25);
});

diskTest("a backup gets the space of the standby copy's snapshot", SMALL, async () => {
  await write('big', 32);
  await snapshot();
  await snapshot({ purpose: 'backup', action: () => assert.rejects(snapshot(), /postponed/) });
  await Promise.all([snapshot().catch(() => {}), snapshot({ purpose: 'backup' })]);
  await snapshot();
});

diskTest('backups whose snapshots do not fit together take turns', SMALL, async () => {
  const names = ['a', 'b', 'c'];
  for (const name of names) {
    await runTask(lab.engine, `db-${name}`, [`data-${name}:/data`]);
    await shell(lab.engine, `db-${name}`, dd('big', 16));
  }
  for (const name of names) await take(lab.engine, [`data-${name}`]);
  await Promise.all(names.map((name) => take(lab.engine, [`data-${name}`], { purpose: 'backup' })));
});

diskTest('an import cancels an update of the standby copy for its space', SMALL, async () => {
  await write('big', 32);
  const tar = execFileSync('tar', ['-cC', join(volumesDir(lab), 'data/_data'), '.'], {
    maxBuffer: 64 * MIB,
  });
  async function* input() {
    for (let at = 0; at < tar.length; at += MIB / 16) yield tar.subarray(at, at + MIB / 16);
  }
  const { backups } = lab.engine.volumeTransfers;
  const [ref, { signal }] = [{ id: 'import', volume: 'copy', force: false }, new AbortController()];
  let imported: Promise<void> | undefined;
  const action = (_: unknown, stop: AbortSignal) => {
    imported = backups.unpack(ref, false, { input: input(), signal });
    return unlessAborted(imported, stop);
  };
  await assert.rejects(snapshot({ action }), /postponed/);
  await imported;
  await backups.replace(ref, signal);
  assert.equal(statSync(join(volumesDir(lab), 'copy/_data/big')).size, 32 * MIB);
});

diskTest('a full disk evicts all snapshots, also one in use', SMALL, async () => {
  await write('small', 1);
  await snapshot();
  const action = (_: unknown, signal: AbortSignal) => {
    const fill = () => writeFileSync(join(volumesDir(lab), 'filler'), Buffer.alloc(100 * MIB));
    assert.throws(fill, { code: 'ENOSPC' });
    return waitFor(signal, () => () => {});
  };
  await assert.rejects(snapshot({ purpose: 'backup', action }), /evicted.* low on disk space/);
  assert.deepEqual(storedSnapshots(lab), []);
  await assert.rejects(snapshot(), /not enough disk space/);
});

diskTest('a reflinked snapshot is evicted as it diverges', { type: 'xfs', mib: 320 }, async () => {
  await write('big', 150);
  await snapshot();
  await write('big', freeMib() - 8);
  await eventually(() => assert.deepEqual(storedSnapshots(lab), []));
  await write('big', 150);
});

diskTest('a reflinked snapshot needs no space', { type: 'btrfs', mib: 320 }, async () => {
  await write('big', 150);
  await snapshot();
});

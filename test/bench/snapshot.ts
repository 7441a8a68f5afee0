/**
 * How long a snapshot pauses the writers of a volume: on the filesystem of $TMPDIR, and with reflinks on
 * XFS in a loop device. Arguments: MiB (default 1024), files (default 100,000) and snapshots (default 5).
 */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { appendFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { RACY_MS } from '../../worker/engine/data/transfer/send/file-stamp.ts';
import {
  cannotMount,
  onFilesystem,
  removeAll,
  runTask,
  take,
} from '../unit/worker/engine/data/snapshot/snapshot-lab.ts';
import { PYTHON, PYTHON_BINDS } from '../unit/worker/engine/data/snapshot/writers.ts';
import { Lab } from '../unit/worker/engine/harness.ts';
import { type Figure, type Measured, print } from './support/report.ts';

const MIB = Number(process.argv[2] ?? 1_024);
const FILES = Number(process.argv[3] ?? 100_000);
const SNAPSHOTS = Number(process.argv[4] ?? 5);
const FILES_PER_DIRECTORY = 200;
/** About 500 random writes of 8 KiB a second. */
const WRITER = `
import os, random, time
fd = os.open('/data/big', os.O_WRONLY)
while True:
  os.pwrite(fd, os.urandom(8192), random.randrange(${MIB * 128}) * 8192)
  time.sleep(0.002)`;

const lab = await Lab.open();
try {
  const name = execFileSync('findmnt', ['-no', 'FSTYPE', '-T', lab.dir], {
    encoding: 'utf8',
  }).trim();
  const sides: Measured[] = [{ name, figures: await measureAll() }];
  if (!cannotMount('xfs')) {
    const disk = { type: 'xfs', mib: 3 * MIB + Math.ceil(FILES / 100) + 512 } as const;
    sides.push({ name: 'XFS (loop)', figures: await onFilesystem(lab, disk, measureAll) });
  }
  print('Snapshots of a volume', sides);
} finally {
  await lab.close();
}

async function measureAll(): Promise<Figure[]> {
  return [
    ...(await measure(`${MIB} MiB file, idle`, writeBigFile)),
    ...(await measure(`${MIB} MiB file, being written`, writeBigFile, [PYTHON, '-c', WRITER])),
    ...(await measure(`${FILES} files, idle`, writeSmallFiles)),
  ];
}

async function measure(
  title: string,
  fill: (dir: string) => void,
  Cmd = ['/bin/sleep', '3600'],
): Promise<Figure[]> {
  const { engine } = lab;
  const { mountpoint } = await engine.volumes.create({ name: 'data' });
  fill(mountpoint);
  execFileSync('sync', ['-f', mountpoint]);
  await runTask(engine, 'db', ['data:/data', ...PYTHON_BINDS], { Cmd });
  // Files as new as these would not count as idle.
  await sleep(RACY_MS);
  const pauses: number[] = [];
  const totals: number[] = [];
  for (let count = 0; count < SNAPSHOTS; count++) {
    const began = performance.now();
    pauses.push((await take(engine, ['data'])).pausedMs);
    totals.push(performance.now() - began);
  }
  if (engine.get('db').state.status !== 'running') throw new Error('the writer has exited');
  await removeAll(engine);
  const time = { unit: 'ms', better: 'lower' } as const;
  return [
    { ...time, what: `${title}: pause`, samples: pauses, target: '< 1000' },
    { ...time, what: `${title}: first snapshot`, samples: totals.slice(0, 1) },
    { ...time, what: `${title}: later snapshots`, samples: totals.slice(1) },
  ];
}

function writeBigFile(dir: string): void {
  for (let count = 0; count < MIB; count++)
    appendFileSync(join(dir, 'big'), randomBytes(1024 ** 2));
}

function writeSmallFiles(dir: string): void {
  for (let count = 0; count < FILES; count++) {
    const parent = join(dir, String(Math.floor(count / FILES_PER_DIRECTORY)));
    if (count % FILES_PER_DIRECTORY === 0) mkdirSync(parent);
    appendFileSync(join(parent, String(count)), randomBytes(1_000));
  }
}

/**
 * Updates the standby copy of one file, beside rsync: bytes sent in both directions, time and memory.
 * The snapshot is left out. Arguments: the file's sizes in MiB (default: 1024 and 4096).
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes, randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { runOperation } from '../../worker/engine/data/transfer/transfer-process.ts';
import { pathOn, standbyPair } from '../unit/worker/engine/data/standby/pair.ts';
import { type Cleanup, MIB, scratch, writeAt } from '../unit/worker/engine/data/transfer/trees.ts';
import { type Figure, print } from './support/report.ts';

const run = promisify(execFile);
const SIZES = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [1_024, 4_096];

type Change = (file: string, size: number) => void;

const scatter =
  (page: number): Change =>
  (file, size) => {
    for (let at = 0; at + 100 * page <= size; at += 100 * page)
      writeAt(file, at + randomInt(100) * page, randomBytes(page));
  };

const CHANGES: Readonly<Record<string, Change>> = {
  'first copy'(file, size) {
    for (let at = 0; at < size; at += MIB) writeAt(file, at, randomBytes(MIB));
  },
  unchanged() {},
  '1 %, contiguous': (file, size) =>
    writeAt(file, size / 2 + 1, randomBytes(Math.ceil(size / 100))),
  '1 %, scattered 8 KiB pages': scatter(8_192),
  '1 %, scattered 4 KiB pages': scatter(4_096),
};

for (const mib of SIZES) {
  const cleanups: (() => unknown)[] = [];
  try {
    await compare({ after: (action) => cleanups.push(action) }, mib * MIB);
  } finally {
    for (const cleanup of cleanups) await cleanup();
  }
}

async function compare(cleanup: Cleanup, size: number): Promise<void> {
  const { a, b, promote, sync } = await standbyPair(cleanup, ['data'], { run: runOperation });
  const [file, mirror] = [pathOn(a, 'data', 'table'), scratch(cleanup)];
  const sides = [
    { name: 'swarm-ts', figures: [] as Figure[], send: async () => (await sync('last')).sentBytes },
    { name: 'rsync', figures: [] as Figure[], send: () => rsync(file, mirror) },
  ];
  for (const [title, change] of Object.entries(CHANGES)) {
    change(file, size);
    await run('sync', [file]);
    for (const { figures, send } of sides) figures.push(...(await measure(title, size, send)));
  }
  await promote('last');
  await run('cmp', [file, pathOn(b, 'data', 'table')]);
  print(`Standby copy of a file of ${size / MIB} MiB`, sides);
}

async function rsync(file: string, dir: string): Promise<number> {
  const flags = '-a --no-whole-file --fsync --modify-window=-1 --stats --no-human-readable';
  const { stdout } = await run('rsync', [...flags.split(' '), file, dir]);
  const [, sent, received] = /sent (\d+) bytes +received (\d+)/.exec(stdout) ?? assert.fail(stdout);
  return Number(sent) + Number(received);
}

async function measure(
  title: string,
  size: number,
  send: () => Promise<number>,
): Promise<Figure[]> {
  let peakKib = 0;
  const poll = setInterval(() => {
    peakKib = Math.max(peakKib, peakBelow(`${process.pid}`));
  }, 20);
  const began = performance.now();
  const sent = await send().finally(() => clearInterval(poll));
  const better = 'lower';
  const target = title.startsWith('1 %') ? '≤ 5' : undefined;
  return [
    { what: `${title}: sent`, unit: '%', samples: [(100 * sent) / size], better, target },
    { what: `${title}: time`, unit: 'ms', samples: [performance.now() - began], better },
    { what: `${title}: peak RSS of a process`, unit: 'MiB', samples: [peakKib / 1_024], better },
  ];
}

/** The highest peak RSS among the descendants that copy, in KiB. */
function peakBelow(pid: string): number {
  const peaks = (readProc(`${pid}/task/${pid}/children`).match(/\d+/g) ?? []).map((child) => {
    const peak = /^Name:\s+(?:swarmd-volume|rsync).*VmHWM:\s+(\d+)/s.exec(
      readProc(`${child}/status`),
    );
    return Math.max(Number(peak?.[1] ?? 0), peakBelow(child));
  });
  return Math.max(0, ...peaks);
}

function readProc(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, 'utf8');
  } catch {
    // The process has exited.
    return '';
  }
}

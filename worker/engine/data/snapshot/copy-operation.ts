// The part of a snapshot that runs in the transfer process.
import { closeSync, openSync, rmSync, statfsSync, writeSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { join } from 'node:path';
import { readJsonLines } from '../../../../common/async/json-lines.ts';
import { ignoringErrors } from '../../../../common/base/system-errors.ts';
import { cloneRange } from '../../../runtime/system/file-syscalls.ts';
import type { TreeSize } from '../transfer/tree-summary.ts';
import { asyncWrittenInodes } from './async-io.ts';
import { checkSnapshotSpace } from './disk-space.ts';
import { type CopyContext, type CopyPaths, LocalCopy, measure } from './local-copy.ts';

const PROGRESS_MS = 250;
/** Free space is checked again after this many bytes. */
const CHECK_BYTES = 256 * 1024;
/** The nice value of the final pass, for which the writers wait. */
const FINAL_PRIORITY = -10;

export interface CopyOptions {
  /** On the filesystem of all the copies. */
  readonly dir: string;
  readonly copies: readonly CopyPaths[];
}

export interface PassRequest {
  readonly isFinal: boolean;
  /** Of the writers. A final pass needs none. */
  readonly cgroupDirs: readonly string[];
}

export interface PassEvent {
  readonly bytes: number;
  readonly totalBytes: number;
  readonly isDone: boolean;
}

/** Makes a pass for each line of `input`. At its end, completes the copies and returns their sizes. */
export async function copyVolumes(
  { copies: paths, dir }: CopyOptions,
  input: AsyncIterable<Buffer>,
  write: (chunk: Buffer) => Promise<void>,
): Promise<TreeSize[]> {
  const total = sum(paths.map(({ source }) => measure(source)));
  let reportAt = 0;
  const report = (isDone: boolean): Promise<void> => {
    reportAt = performance.now() + PROGRESS_MS;
    const { bytes } = sum(copies.map(({ size }) => size));
    const event: PassEvent = { bytes, totalBytes: Math.max(bytes, total.bytes), isDone };
    return write(Buffer.from(`${JSON.stringify(event)}\n`));
  };
  const context: CopyContext = {
    hasReflinks: paths.every(({ staging }) => hasReflinks(staging)),
    beforeWrite: spaceGuard(dir),
    onProgress: () => void (performance.now() >= reportAt && report(false)),
    now: Date.now,
  };
  const copies = paths.map((one) => new LocalCopy(one, context));
  try {
    const staged = sum(await Promise.all(copies.map((copy) => copy.open())));
    const bytes = context.hasReflinks ? 0 : total.bytes - staged.bytes;
    checkSnapshotSpace(statfsSync(dir), { bytes, files: total.files - staged.files });
    const normal = getPriority();
    for await (const { cgroupDirs, isFinal } of readJsonLines<PassRequest>(input)) {
      if (isFinal) ignoringErrors(['ERR_SYSTEM_ERROR'], () => setPriority(FINAL_PRIORITY));
      const asyncInodes = asyncWrittenInodes(cgroupDirs);
      for (const copy of copies) await copy.pass(isFinal, asyncInodes);
      await report(true);
      setPriority(normal);
    }
    for (const copy of copies) await copy.finish();
    return copies.map(({ size }) => size);
  } finally {
    for (const copy of copies) copy.close();
  }
}

function spaceGuard(dir: string): CopyContext['beforeWrite'] {
  let unchecked = 0;
  return (bytes) => {
    unchecked += bytes;
    if (unchecked < CHECK_BYTES) return;
    unchecked = 0;
    checkSnapshotSpace(statfsSync(dir), { bytes: 0, files: 0 });
  };
}

/** XFS has them only if it was formatted so. */
function hasReflinks(dir: string): boolean {
  const unnamedFile = () => {
    const path = join(dir, 'reflink-probe');
    const fd = openSync(path, 'w+');
    rmSync(path);
    return fd;
  };
  const [from, to] = [unnamedFile(), unnamedFile()];
  try {
    return cloneRange(from, to, 0, writeSync(from, Buffer.alloc(4096)));
  } finally {
    closeSync(from);
    closeSync(to);
  }
}

function sum(sizes: readonly TreeSize[]): TreeSize {
  return {
    bytes: sizes.reduce((total, { bytes }) => total + bytes, 0),
    files: sizes.reduce((total, { files }) => total + files, 0),
  };
}

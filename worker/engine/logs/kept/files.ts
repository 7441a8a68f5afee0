// The files below `task-logs/`: a directory for each removed container, and the record of expiries.

import { createReadStream, createWriteStream } from 'node:fs';
import { link, mkdir, readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { SwarmError } from '../../../../common/base/errors.ts';
import { EXIT_REASONS } from '../../../../common/docker/logs/annotations.ts';
import { writeFileAtomic } from '../../../../common/system/storage/atomic-file.ts';
import {
  boolean,
  listOf,
  mapOf,
  number,
  object,
  oneOf,
  optional,
  string,
} from '../../../../common/system/storage/shape.ts';
import { StoredFormat } from '../../../../common/system/storage/stored-format.ts';
import {
  isCompressed,
  isTruncated,
  type LogPaths,
  logFiles,
  markTruncated,
} from '../../../runtime/io/log-rotation.ts';
import type { KeptLog, LogExpiry, TaskExit } from './types.ts';

const BLOCK_BYTES = 4096;
/** The directory and `task.json`. */
const OVERHEAD_BYTES = 2 * BLOCK_BYTES;

const IDENTITY = {
  taskId: string,
  nodeId: string,
  serviceId: string,
  serviceName: string,
  slot: number,
  stack: string,
  parent: string,
  owner: string,
};

export const KEPT_LOG_FORMAT = new StoredFormat<KeptLog>({
  shape: object<KeptLog>({
    ...IDENTITY,
    containerId: string,
    sidecar: string,
    tty: boolean,
    hasLog: boolean,
    details: mapOf(string),
    createdAt: number,
    exit: optional(object<TaskExit>({ at: number, code: number, reason: oneOf(...EXIT_REASONS) })),
    keptAt: number,
    bytes: number,
  }),
});

export const EXPIRIES_FORMAT = new StoredFormat<{ expiries: LogExpiry[] }>({
  shape: object({
    expiries: listOf(
      object<LogExpiry>({ ...IDENTITY, from: number, until: number, reason: oneOf('age', 'size') }),
    ),
  }),
});

export async function readStored<T extends object>(
  format: StoredFormat<T>,
  path: string,
): Promise<T> {
  const text = await readFile(path, 'utf8');
  const damaged = (what: string) => new SwarmError('SWM_DAMAGED', `${path}: ${what}`);
  return format.load(() => JSON.parse(text), { name: path, damaged });
}

export function writeStored<T extends object>(
  format: StoredFormat<T>,
  path: string,
  content: T,
): Promise<void> {
  return writeFileAtomic(path, JSON.stringify(format.stamp(content)));
}

export function pathsIn(dir: string): LogPaths {
  return { path: join(dir, 'log') };
}

/**
 * Hard-links the newest files of a log that fit in `maxBytes` into a new `dir`, and resolves with the
 * disk space of that. The originals stay, for readers and for the delivery to a collector.
 */
export async function linkLog(
  from: LogPaths | undefined,
  dir: string,
  maxBytes: number,
): Promise<number> {
  await rm(dir, { recursive: true, force: true });
  await mkdir(dir, { recursive: true, mode: 0o700 });
  const to = pathsIn(dir);
  let bytes = OVERHEAD_BYTES;
  if (from && isTruncated(from)) markTruncated(to);
  for (const [age, name] of (from ? logFiles(from) : []).entries()) {
    const { size } = await stat(name);
    const target = `${to.path}${age > 0 ? `.${age}` : ''}${isCompressed(name) ? '.gz' : ''}`;
    const needed = Math.ceil(size / BLOCK_BYTES) * BLOCK_BYTES;
    if (bytes + needed > maxBytes) {
      markTruncated(to);
      // The last lines explain a crash, so they are worth a copy when their file does not fit.
      const part = Math.floor((maxBytes - bytes) / 2 / BLOCK_BYTES) * BLOCK_BYTES;
      if (part <= 0 || isCompressed(name) || bytes > maxBytes / 2) return bytes;
      const output = createWriteStream(target, { mode: 0o640 });
      await pipeline(createReadStream(name, { start: size - part }), output);
      return bytes + part;
    }
    await link(name, target);
    bytes += needed;
  }
  return bytes;
}

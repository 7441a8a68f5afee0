import assert from 'node:assert/strict';
import { addAbortSignal, PassThrough, Readable } from 'node:stream';
import { unlessAborted } from '../../../../../../common/async/abort.ts';
import type { SnapshotVolume } from '../../../../../../common/data/backups/snapshot.ts';
import { OPERATIONS } from '../../../../../../worker/engine/data/process-operations.ts';
import type { Snapshots } from '../../../../../../worker/engine/data/standby/source.ts';
import {
  type IndexRow,
  writeIndex,
} from '../../../../../../worker/engine/data/transfer/staged-index.ts';
import type { RunOperation } from '../../../../../../worker/engine/data/transfer/transfer-process.ts';
import { stampOf, summarize } from '../../../../../../worker/engine/data/transfer/tree-summary.ts';
import { walk } from '../../../../../../worker/engine/files/tree/walk.ts';
import type { Volumes } from '../../../../../../worker/engine/volume/volumes.ts';
import { awaitNextCtime } from './trees.ts';

/** Saves the start of a process, and lets a test see the operation's system calls. */
export const runInProcess: RunOperation = (name, args, io) => {
  const input = addAbortSignal(
    io.signal,
    new PassThrough().on('error', () => {}),
  );
  Readable.from(io.input ?? [])
    .on('error', (error) => input.destroy(error))
    .pipe(input);
  const write = (chunk: Buffer) => unlessAborted(Promise.resolve(io.write?.(chunk)), io.signal);
  return OPERATIONS[name](args as never, { input, write }).finally(() => input.destroy()) as never;
};

/** A volume without writers is its own snapshot. */
export function idleSnapshots(volumes: Volumes): Snapshots {
  const dirOf = (name: string) => volumes.directoryOf(name);
  const take = async ({ name }: { name: string }): Promise<SnapshotVolume> => {
    const { labels, mountpoint } = volumes.inspect(name);
    const rows = new Map<string, IndexRow>();
    for (const found of walk(mountpoint)) {
      rows.set(found.path, { path: found.path, type: found.type, stamp: stampOf(found) });
    }
    await writeIndex(dirOf(name), { rows });
    awaitNextCtime(dirOf(name));
    const { bytes, files } = summarize(mountpoint);
    const stamp = await volumes.stamps.countSnapshot(name, { bytes, files }, Date.now());
    return { name, labels, bytes, files, stamp: stamp ?? assert.fail() };
  };
  return {
    async use({ id, volumes: sources }, _purpose, { signal }, action) {
      return action(
        { id, pausedMs: 0, volumes: await Promise.all(sources.map(take)) },
        dirOf,
        signal,
      );
    },
    discard: async () => {},
  };
}

import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { tarEntries } from '../../runtime/image/archive/tar-entries.ts';

/** Bind-mounted into each RUN step. buildah leaves their mount points behind as empty files. */
const MOUNT_POINTS = new Set(['etc/hostname', 'etc/hosts', 'etc/resolv.conf']);
/** buildah mounts a file here too, which puts the directory into the layer of each RUN step. */
const RUN_DIR = 'run/';

/** Bytes of a file from `start` up to `end`, which is not included. */
interface Range {
  readonly start: number;
  readonly end: number;
}

interface StepLayer {
  readonly content: AsyncIterable<Buffer>;
  /** The mode, owner and xattrs of /run, if the layer has that directory. */
  readonly runDir?: string | undefined;
}

/**
 * Copying bytes preserves xattrs and all else in the other entries. An empty /run is dropped only if it
 * repeats `lowerRunDir`, that of the layer below: otherwise the step may have created or changed it.
 */
export async function withoutMountPoints(
  path: string,
  lowerRunDir: string | undefined,
): Promise<StepLayer> {
  const dropped = new Map<string, Range>();
  let runDir: string | undefined;
  let start = 0;
  for await (const { end, entry } of tarEntries(createReadStream(path))) {
    const { path: name, type, size: length, mode, uid, gid, xattrs } = entry;
    if (name === RUN_DIR) {
      runDir = JSON.stringify([mode, uid, gid, xattrs]);
      if (runDir === lowerRunDir) dropped.set(name, { start, end });
    } else if (name.startsWith(RUN_DIR)) {
      dropped.delete(RUN_DIR);
    } else if (type === 'file' && length === 0 && MOUNT_POINTS.has(name)) {
      dropped.set(name, { start, end });
    }
    start = end;
  }
  const { size } = await stat(path);
  const gaps = [...dropped.values(), { start: size, end: size }];
  const ranges = gaps.map((gap, index) => ({ start: gaps[index - 1]?.end ?? 0, end: gap.start }));
  return { content: read(path, ranges), runDir };
}

async function* read(path: string, ranges: readonly Range[]): AsyncGenerator<Buffer> {
  for (const { start, end } of ranges)
    if (end > start) yield* createReadStream(path, { start, end: end - 1 });
}

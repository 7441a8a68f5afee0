import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { endMarker, fileEntry, packBytes, packEntry } from '../../../common/tar/writer.ts';
import { parseImageConfig, parseManifest } from '../../runtime/image/documents.ts';
import { tarEntries } from '../../runtime/image/tar-entries.ts';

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
  /** The parts of the layer to keep. */
  readonly ranges: readonly Range[];
  /** The mode, owner and xattrs of /run, if the layer has that directory. */
  readonly runDir?: string | undefined;
}

/**
 * Turns an image that buildah pushed to `dir:` without compression into an archive for `load`, without
 * the mount points in the layers of RUN steps. `inherited` are the diff IDs of the base images, whose
 * layers stay as they are.
 */
export async function* builtArchive(
  dir: string,
  inherited: ReadonlySet<string>,
): AsyncGenerator<Buffer> {
  const pathOf = (digest: string) => join(dir, digest.replace('sha256:', ''));
  const manifest = parseManifest(await readFile(join(dir, 'manifest.json')));
  let configText = await readFile(pathOf(manifest.config.digest), 'utf8');
  const config = parseImageConfig(Buffer.from(configText), manifest);
  // A base image may lack history, so the steps are matched to the layers from the top.
  const steps = (config.history ?? []).filter((entry) => !entry.empty_layer);
  const diffIds = [...config.rootfs.diff_ids];
  let runDir: string | undefined;
  for (const [index, { digest, size }] of manifest.layers.entries()) {
    const createdBy = steps.at(index - diffIds.length)?.created_by ?? '';
    const isRun = !inherited.has(diffIds[index] as string) && !createdBy.includes('#(nop)');
    const path = pathOf(digest);
    const layer: StepLayer = isRun
      ? await withoutMountPoints(path, size, runDir)
      : { ranges: [{ start: 0, end: size }] };
    runDir = layer.runDir;
    const written = yield* packLayer(`${index}.tar`, path, layer.ranges);
    if (written) diffIds[index] = written;
  }
  if (diffIds.some((id, index) => id !== config.rootfs.diff_ids[index])) {
    configText = JSON.stringify({ ...config, rootfs: { ...config.rootfs, diff_ids: diffIds } });
  }
  const Layers = diffIds.map((_, index) => `${index}.tar`);
  yield packBytes('config.json', configText);
  yield packBytes('manifest.json', JSON.stringify([{ Config: 'config.json', Layers }]));
  yield endMarker();
}

/**
 * Copying bytes preserves xattrs and all else in the other entries. An empty /run is dropped only if it
 * repeats `lowerRunDir`, that of the layer below: otherwise the step may have created or changed it.
 */
async function withoutMountPoints(
  path: string,
  size: number,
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
  const gaps = [...dropped.values(), { start: size, end: size }];
  const ranges = gaps.map((gap, index) => ({ start: gaps[index - 1]?.end ?? 0, end: gap.start }));
  return { ranges, runDir };
}

/** Returns the new diff ID if part of the layer was left out. */
async function* packLayer(
  name: string,
  path: string,
  ranges: readonly Range[],
): AsyncGenerator<Buffer, string | undefined> {
  const hash = ranges.length > 1 ? createHash('sha256') : undefined;
  async function* bytes(): AsyncGenerator<Buffer> {
    for (const { start, end } of ranges.filter((range) => range.end > range.start)) {
      for await (const chunk of createReadStream(path, { start, end: end - 1 })) {
        hash?.update(chunk);
        yield chunk;
      }
    }
  }
  const size = ranges.reduce((sum, { start, end }) => sum + end - start, 0);
  yield* packEntry(fileEntry(name, size), bytes);
  return hash && `sha256:${hash.digest('hex')}`;
}

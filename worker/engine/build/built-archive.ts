import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { type Pack, pack } from 'tar-stream';
import { parseImageConfig, parseManifest } from '../../runtime/image/documents.ts';
import { tarEntries } from '../../runtime/image/tar-entries.ts';

/** Bind-mounted into each RUN step. buildah leaves their mount points behind as empty files. */
const MOUNT_POINTS = new Set(['etc/hostname', 'etc/hosts', 'etc/resolv.conf']);
const BLOCK_BYTES = 512;

/** Bytes of a file from `start` up to `end`, which is not included. */
interface Range {
  readonly start: number;
  readonly end: number;
}

/**
 * Turns an image that buildah pushed to `dir:` without compression into an archive for `load`, without
 * the mount points in the layers of RUN steps. `inherited` are the diff IDs of the base images, whose
 * layers stay as they are.
 */
export function builtArchive(dir: string, inherited: ReadonlySet<string>): AsyncIterable<Buffer> {
  const tar = pack();
  writeImage(tar, dir, inherited).then(
    () => tar.finalize(),
    (error: Error) => tar.destroy(error),
  );
  return tar as AsyncIterable<Buffer>;
}

async function writeImage(tar: Pack, dir: string, inherited: ReadonlySet<string>): Promise<void> {
  const pathOf = (digest: string) => join(dir, digest.replace('sha256:', ''));
  const manifest = parseManifest(await readFile(join(dir, 'manifest.json')));
  let configText = await readFile(pathOf(manifest.config.digest), 'utf8');
  const config = parseImageConfig(Buffer.from(configText), manifest);
  // A base image may lack history, so the steps are matched to the layers from the top.
  const steps = (config.history ?? []).filter((entry) => !entry.empty_layer);
  const diffIds = [...config.rootfs.diff_ids];
  for (const [index, { digest, size }] of manifest.layers.entries()) {
    const createdBy = steps.at(index - diffIds.length)?.created_by ?? '';
    const isRun = !inherited.has(diffIds[index] as string) && !createdBy.includes('#(nop)');
    const path = pathOf(digest);
    const ranges = isRun ? await withoutMountPoints(path, size) : [{ start: 0, end: size }];
    const written = await writeLayer(tar, `${index}.tar`, path, ranges);
    if (written) diffIds[index] = written;
  }
  if (diffIds.some((id, index) => id !== config.rootfs.diff_ids[index])) {
    configText = JSON.stringify({ ...config, rootfs: { ...config.rootfs, diff_ids: diffIds } });
  }
  const Layers = diffIds.map((_, index) => `${index}.tar`);
  tar.entry({ name: 'config.json' }, configText);
  tar.entry({ name: 'manifest.json' }, JSON.stringify([{ Config: 'config.json', Layers }]));
}

/** The ranges of a layer to keep. Copying bytes preserves xattrs and all else in the other entries. */
async function withoutMountPoints(path: string, size: number): Promise<Range[]> {
  const kept: Range[] = [];
  let start = 0;
  let previousEnd = 0;
  for await (const entry of tarEntries(createReadStream(path))) {
    const { name, type, size: length = 0 } = entry.header;
    const { offset } = entry as unknown as { offset: number };
    const end = offset + BLOCK_BYTES + Math.ceil(length / BLOCK_BYTES) * BLOCK_BYTES;
    if (type === 'file' && length === 0 && MOUNT_POINTS.has(name)) {
      kept.push({ start, end: previousEnd });
      start = end;
    }
    previousEnd = end;
    entry.resume();
  }
  return [...kept, { start, end: size }];
}

/** Resolves with the new diff ID if part of the layer was left out. */
async function writeLayer(
  tar: Pack,
  name: string,
  path: string,
  ranges: readonly Range[],
): Promise<string | undefined> {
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
  await pipeline(bytes(), tar.entry({ name, size }) as unknown as Writable);
  return hash && `sha256:${hash.digest('hex')}`;
}

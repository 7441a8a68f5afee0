// Stores a deployer's image archive. Unlike `load`, it trusts no name or digest in it.
import { createHash } from 'node:crypto';
import { conflict, invalid } from '../../../../common/base/errors.ts';
import { uploadRepository } from '../../../../common/docker/images/uploaded-images.ts';
import { TarReader } from '../../../../common/formats/tar/reader.ts';
import { IMAGE_LIMITS, UPLOAD_LIMITS } from '../../../../common/limits/image.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { createLease, deleteLease } from '../../containerd/lease.ts';
import { LOCAL_ONLY_LABEL } from '../exchange/blob-source.ts';
import { decompressed, formatOf, peek } from '../store/compression.ts';
import { explainDiskFull } from '../store/disk-full.ts';
import { parseImageConfig, sha256 } from '../store/documents.ts';
import { checkDocumentLimits } from '../store/image-limits.ts';
import type { StoredImage } from '../store/store.ts';
import { type Descriptor, type ImageConfig, OWNER_FIELD } from '../store/types.ts';
import { dockerImages, type LoadComponents } from './load.ts';
import { type ArchiveContent, readArchive } from './reader.ts';

const BLOCK_BYTES = 4096;

type Bytes = AsyncIterable<Uint8Array>;
type UploadComponents = Omit<LoadComponents, 'platform'>;

export interface UploadInit {
  readonly stack: string;
  readonly leaseId: string;
  /** The layers of the stack's earlier uploads, by digest. The archive may link to these, and no others. */
  readonly ownLayers: ReadonlyMap<string, Descriptor>;
  /** Called before `bytes` more are written to disk. Throws to refuse them. */
  readonly reserve: (bytes: number) => Promise<void>;
  /** Called before the image is stored. */
  readonly onId: (id: string) => void;
}

/** The image gets one name: its digest in the stack's repository. */
export async function storeUpload(
  components: UploadComponents,
  body: Bytes,
  { leaseId: lease, onId, ownLayers, reserve, stack }: UploadInit,
): Promise<StoredImage> {
  const { assembler, client, content, images, now } = components;
  await createLease(client, lease, now());
  try {
    let received = 0;
    const tar = tapped(await plainTar(body), ({ length }) => {
      received += length;
      checkLimit(UPLOAD_LIMITS.image, 'archive', received);
      return reserve(length);
    });
    const archive = await readArchive(content, tar, lease, { isUntrusted: true });
    const { config, layers } = await soleImage(archive, async (digest) => {
      const own = ownLayers.get(digest);
      if (own && (await content.hold(digest, lease)) !== undefined) return own;
      throw conflict(
        `stack ${stack} has no uploaded layer ${digest}`,
        'Include it in the archive.',
      );
    });
    let unpacked = 0;
    for (const [index, { digest }] of layers.entries()) {
      const diffId = await scanLayer(content.stream(digest), (bytes) => {
        unpacked += bytes;
        checkLimit(UPLOAD_LIMITS.image, 'unpacked image', unpacked);
        return reserve(bytes);
      });
      // The unpacker reuses a snapshot by its declared diff ID, which could be another stack's.
      if (diffId !== config.rootfs.diff_ids[index])
        throw invalid(`layer ${index + 1} does not match its diff ID in the image config`);
    }
    // Nodes count and serve one manifest per ID, so differently compressed layers need another ID.
    const blobs = sha256(layers.map(({ digest }) => digest).join());
    const owned = Buffer.from(
      JSON.stringify({ ...config, [OWNER_FIELD]: stack, 'swarm/blobs': blobs }),
    );
    onId(sha256(owned));
    const image = await assembler.build(owned, layers, lease);
    const { digest } = image.manifestDescriptor;
    await content.label(digest, { [LOCAL_ONLY_LABEL]: 'yes' });
    await images.setName(`${uploadRepository(stack)}@${digest}`, image.manifestDescriptor, digest);
    return image;
  } catch (error) {
    throw explainDiskFull('the uploaded image', error);
  } finally {
    // Refused and unreferenced blobs count against no limit, so they must not accumulate.
    await deleteLease(client, lease, { collect: true });
  }
}

/** Decompresses here, so that the limit counts the bytes that are stored. */
async function plainTar(body: Bytes): Promise<Bytes> {
  const outer = await peek(body);
  const { head, whole } =
    formatOf(outer.head) === 'gzip' ? await peek(await decompressed(outer.whole)) : outer;
  if (formatOf(head) === 'tar') return whole;
  throw invalid('the upload must be a tar archive, plain or compressed once with gzip');
}

async function soleImage(
  archive: ArchiveContent,
  storedLayer: (digest: string) => Promise<Descriptor>,
): Promise<{ config: ImageConfig; layers: Descriptor[] }> {
  const [image, ...others] = dockerImages(archive);
  if (!image || others.length > 0)
    throw invalid('the upload must contain exactly one image, in the format of docker save');
  checkLimit(IMAGE_LIMITS.layers, 'layers', image.Layers.length);
  const layers: Descriptor[] = [];
  for (const path of image.Layers) {
    const name = archive.resolve(path);
    const isStored = name.startsWith('sha256:') && !archive.blobs.has(name);
    layers.push(isStored ? await storedLayer(name) : archive.layer(path));
  }
  const data = await archive.document(image.Config);
  checkDocumentLimits(data, 'image config');
  return { config: parseImageConfig(data, { layers }), layers };
}

/** Resolves with the layer's diff ID. Reports its unpacked size in increments, without writing it. */
async function scanLayer(blob: Bytes, onBytes: (bytes: number) => Promise<void>): Promise<string> {
  const hash = createHash('sha256');
  const sizes = { stream: 0, files: 0 };
  // Sparse and small files take more space than their stream; headers and padding take less.
  const grow = (key: keyof typeof sizes, bytes: number) => {
    const before = Math.max(sizes.stream, sizes.files);
    sizes[key] += bytes;
    return onBytes(Math.max(sizes.stream, sizes.files) - before);
  };
  const tar = tapped(await decompressed(blob), (chunk) => {
    hash.update(chunk);
    return grow('stream', chunk.length);
  });
  let previous: readonly string[] = [];
  try {
    for await (const { entry } of new TarReader(tar, { isLenient: true }).members()) {
      const path = entry.path.split('/').filter(Boolean);
      // Unpacking also creates the parent directories that have no entry.
      const firstNew = path.findIndex((name, depth) => name !== previous[depth]);
      const parents = firstNew < 0 ? 0 : path.length - 1 - firstNew;
      await grow(
        'files',
        BLOCK_BYTES * (parents + Math.max(1, Math.ceil(entry.size / BLOCK_BYTES))),
      );
      previous = path;
    }
  } finally {
    await tar.return();
    await blob[Symbol.asyncIterator]().return?.();
  }
  return `sha256:${hash.digest('hex')}`;
}

async function* tapped(
  source: Bytes,
  onChunk: (chunk: Uint8Array) => Promise<void>,
): AsyncGenerator<Uint8Array, void> {
  for await (const chunk of source) {
    await onChunk(chunk);
    yield chunk;
  }
}

import { createHash } from 'node:crypto';
import { errorMessage, failedPrecondition } from '../../common/base/errors.ts';
import { groupBy } from '../../common/base/group-by.ts';
import { type TarMember, TarReader } from '../../common/formats/tar/reader.ts';
import { endMarker, fileEntry, packBytes, packEntry } from '../../common/formats/tar/writer.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import { RECOVERY_LIMITS } from '../../common/limits/recovery.ts';
import { manifestOf, parseManifest, readDocument } from '../../worker/index.ts';
import type { LocatedImage } from './locate-images.ts';

const BLOB = /^blobs\/sha256\/([0-9a-f]{64})$/;
/** The IDs go into a URL. */
const IMAGES_PER_REQUEST = 50;

type Bytes = AsyncIterable<Buffer>;

export interface ImageSaver {
  /** As `docker save` on that node. */
  save(nodeId: string, ids: readonly string[]): Bytes;
  nodeName(nodeId: string): string;
}

interface Received {
  readonly digests: Set<string>;
  /** Has a key for each wanted manifest. */
  readonly manifests: Map<string, Buffer | undefined>;
  bytes: number;
}

/**
 * Merges the nodes' archives into one OCI layout, as a tar stream. A worker is not trusted, so only
 * verified blobs are taken from them. Throws unless every image is complete.
 */
export async function* imageLayout(saver: ImageSaver, images: readonly LocatedImage[]): Bytes {
  const manifests = new Map(images.map(({ digest }) => [digest, undefined]));
  const received: Received = { digests: new Set(), manifests, bytes: 0 };
  const entries: object[] = [];
  for (const [nodeId, held] of groupBy(images, (image) => image.nodeId)) {
    try {
      for (let at = 0; at < held.length; at += IMAGES_PER_REQUEST) {
        const ids = held.slice(at, at + IMAGES_PER_REQUEST).map(({ id }) => id);
        for await (const member of new TarReader(saver.save(nodeId, ids)).members())
          yield* copyBlob(member, received);
      }
      entries.push(...held.flatMap((image) => indexEntries(image, received)));
    } catch (error) {
      const node = saver.nodeName(nodeId);
      throw failedPrecondition(`failed to fetch images from node ${node}: ${errorMessage(error)}`);
    }
  }
  yield packBytes('oci-layout', JSON.stringify({ imageLayoutVersion: '1.0.0' }));
  yield packBytes('index.json', JSON.stringify({ schemaVersion: 2, manifests: entries }));
  yield endMarker();
}

async function* copyBlob({ entry, content }: TarMember, received: Received): Bytes {
  const { digests, manifests } = received;
  const hex = BLOB.exec(entry.path)?.[1];
  const digest = `sha256:${hex}`;
  if (!hex || digests.has(digest)) return;
  received.bytes += entry.size;
  checkLimit(RECOVERY_LIMITS.imageBytes, 'images', received.bytes);
  checkLimit(RECOVERY_LIMITS.imageBlobs, 'images', digests.add(digest).size);
  const manifest = manifests.has(digest) ? await readDocument(content, digest) : undefined;
  if (manifest) manifests.set(digest, manifest);
  const hash = createHash('sha256');
  yield* packEntry(fileEntry(entry.path, entry.size), async function* () {
    for await (const chunk of manifest ? [manifest] : content) {
      hash.update(chunk);
      yield chunk;
    }
  });
  if (hash.digest('hex') !== hex) throw new Error('a blob does not match its digest');
}

function indexEntries({ digest, reference, tags }: LocatedImage, received: Received): object[] {
  const data = received.manifests.get(digest);
  const manifest = data && parseManifest(data);
  const blobs = manifest ? [manifest.config, ...manifest.layers] : [];
  if (!data || blobs.some((blob) => !received.digests.has(blob.digest)))
    throw new Error(`image ${reference.split('@')[0]} is incomplete`);
  const { descriptor } = manifestOf(data);
  if (tags.length === 0) return [descriptor];
  return tags.map((tag) => ({ ...descriptor, annotations: { 'io.containerd.image.name': tag } }));
}

import { posix } from 'node:path';
import { SwarmError } from '../../../../common/base/errors.ts';
import { decodeUtf8 } from '../../../../common/formats/tar/entry.ts';
import { ARCHIVE_LIMITS, IMAGE_LIMITS, UPLOAD_LIMITS } from '../../../../common/limits/image.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { formatOf, layerMediaType, peek } from '../store/compression.ts';
import type { ContentStore } from '../store/content.ts';
import { readDocument } from '../store/documents.ts';
import type { Descriptor } from '../store/types.ts';
import { tarEntries } from './tar-entries.ts';

/** What an entry takes beside its name and content, about. */
const ENTRY_BYTES = 256;
const BLOB = /^blobs\/sha256\/([0-9a-f]{64})$/;
/** Docker writes `.tar`; tools such as crane and kaniko write `.tar.gz`. */
const LAYER = /\.tar(\.gz|\.zst)?$/;
const LINKS_MAX = 16;

/** What an archive of images held: documents in memory, layers in the content store. */
export interface ArchiveContent {
  readonly documents: ReadonlyMap<string, Buffer>;
  readonly blobs: ReadonlyMap<string, Descriptor>;
  /** Follows links between entries. */
  resolve(path: string): string;
  /** Both throw SWM_INVALID_ARGUMENT for a missing entry. */
  layer(path: string): Descriptor;
  document(path: string): Promise<Buffer>;
}

/**
 * Reads an archive once, front to back: large entries and those that are named by their digest go
 * to the content store, the rest is kept.
 */
export async function readArchive(
  content: ContentStore,
  tar: AsyncIterable<Uint8Array>,
  lease: string,
  { isUntrusted = false }: { isUntrusted?: boolean } = {},
): Promise<ArchiveContent> {
  const documents = new Map<string, Buffer>();
  const blobs = new Map<string, Descriptor>();
  const links = new Map<string, string>();
  let kept = 0;
  let blobCount = 0;
  const keep = (bytes: number) => {
    kept += bytes;
    checkLimit(ARCHIVE_LIMITS.metadata, 'archive', kept);
  };
  for await (const { entry, content: bytes } of tarEntries(tar)) {
    const { size, type } = entry;
    // Manifests refer to these names in JSON.
    const [name, linkname] = [decodeUtf8(entry.path), decodeUtf8(entry.target)];
    const path = posix.normalize(name).replace(/^\.?\//, '');
    keep(ENTRY_BYTES + name.length + linkname.length);
    if (type === 'symlink' && linkname) {
      links.set(path, posix.join(posix.dirname(path), linkname));
    } else if (type === 'link' && linkname) {
      links.set(path, posix.normalize(linkname));
    }
    if (type !== 'file') continue;
    const hex = BLOB.exec(path)?.[1];
    const isLayer = hex !== undefined || size > IMAGE_LIMITS.document.max || LAYER.test(path);
    if (isLayer) {
      if (isUntrusted) checkLimit(UPLOAD_LIMITS.blobs, 'archive', ++blobCount);
      // A claimed digest would select a stored blob, whatever the entry contains.
      const blob = { entry: bytes, size, hex: isUntrusted ? undefined : hex, lease };
      blobs.set(path, await storeBlob(content, blob));
      continue;
    }
    keep(size);
    documents.set(path, await readDocument(bytes, path));
  }
  if (documents.size + blobs.size === 0) {
    throw new SwarmError('SWM_INVALID_ARGUMENT', 'the archive is empty or is not a tar archive');
  }
  const resolve = (path: string) => follow(links, path);
  const layer = (path: string) => {
    const blob = blobs.get(resolve(path));
    if (blob) return blob;
    const message = `the archive references ${path} but does not contain it`;
    throw new SwarmError('SWM_INVALID_ARGUMENT', message);
  };
  const document = async (path: string) =>
    documents.get(resolve(path)) ?? content.read(layer(path).digest);
  return { documents, blobs, resolve, layer, document };
}

async function storeBlob(
  content: ContentStore,
  blob: {
    entry: AsyncIterable<Buffer>;
    size: number;
    hex: string | undefined;
    lease: string;
  },
): Promise<Descriptor> {
  const { head, whole } = await peek(blob.entry);
  const { hex, lease, size } = blob;
  const options = hex ? { lease, expected: { digest: `sha256:${hex}`, size } } : { lease };
  const stored = await content.write(whole, options);
  return { mediaType: layerMediaType(formatOf(head)), ...stored };
}

function follow(links: ReadonlyMap<string, string>, path: string): string {
  let current = posix.normalize(path);
  for (let count = 0; count < LINKS_MAX; count++) {
    const next = links.get(current);
    if (next === undefined) return current;
    current = next;
  }
  return current;
}

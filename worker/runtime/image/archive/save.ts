import { familiarReference } from '../../../../common/docker/images/reference.ts';
import {
  endMarker,
  fileEntry,
  packBytes,
  packEntry,
} from '../../../../common/formats/tar/writer.ts';
import type { ContentStore } from '../store/content.ts';
import { parseReference } from '../store/reference.ts';
import type { StoredImage } from '../store/store.ts';
import { type Descriptor, MediaType } from '../store/types.ts';

/** An image to save, with the names (canonical) to save it under. */
export interface SavedImage {
  readonly image: StoredImage;
  readonly names: readonly string[];
}

/** An archive that is both an OCI layout and what `docker load` reads; shared blobs are in once. */
export async function* saveArchive(
  content: ContentStore,
  images: readonly SavedImage[],
): AsyncGenerator<Buffer> {
  const written = new Set<string>();
  for (const { image } of images) {
    const { manifest, manifestDescriptor } = image;
    for (const blob of [...manifest.layers, manifest.config, manifestDescriptor]) {
      if (written.has(blob.digest)) continue;
      written.add(blob.digest);
      const entry = fileEntry(blobPath(blob), blob.size, { mtimeMs: createdAt(image) });
      yield* packEntry(entry, () => content.stream(blob.digest));
    }
  }
  yield document('oci-layout', { imageLayoutVersion: '1.0.0' });
  yield document('index.json', {
    schemaVersion: 2,
    mediaType: MediaType.ociIndex,
    manifests: images.flatMap(indexEntries),
  });
  yield document('manifest.json', images.map(dockerEntry));
  yield endMarker();
}

/** Fixed times make two saves of the same images identical, so that checksums and caches match. */
function createdAt({ config }: StoredImage): number {
  return Math.max(Date.parse(config.created ?? '') || 0, 0);
}

const document = (name: string, value: unknown): Buffer => packBytes(name, JSON.stringify(value));

function indexEntries({ image, names }: SavedImage): Descriptor[] {
  if (names.length === 0) return [image.manifestDescriptor];
  return names.map((name) => ({
    ...image.manifestDescriptor,
    annotations: {
      'io.containerd.image.name': name,
      'org.opencontainers.image.ref.name': parseReference(name).tag ?? '',
    },
  }));
}

function dockerEntry({ image, names }: SavedImage): Record<string, unknown> {
  return {
    Config: blobPath(image.manifest.config),
    // Docker refuses to load an archive that has a digest reference here.
    RepoTags: names
      .map((name) => parseReference(name))
      .filter(({ digest }) => !digest)
      .map(familiarReference),
    Layers: image.manifest.layers.map(blobPath),
  };
}

const blobPath = ({ digest }: Descriptor): string => `blobs/${digest.replace(':', '/')}`;

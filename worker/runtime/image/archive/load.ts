import { SwarmError } from '../../../../common/base/errors.ts';
import { canonicalName, familiarReference } from '../../../../common/docker/images/reference.ts';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import { IMAGE_LIMITS } from '../../../../common/limits/image.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import type { ContainerdClient } from '../../containerd/client.ts';
import { withLease } from '../../containerd/lease.ts';
import type { Assembler } from '../store/assemble.ts';
import type { ContentStore } from '../store/content.ts';
import { explainDiskFull } from '../store/disk-full.ts';
import { parseDocument, parseIndex } from '../store/documents.ts';
import { isBuiltFor, platformText, rankManifests } from '../store/platform.ts';
import { parseReference } from '../store/reference.ts';
import type { ImageStore, StoredImage } from '../store/store.ts';
import {
  type Descriptor,
  type Index,
  isIndexType,
  isManifestType,
  type Manifest,
  type Platform,
} from '../store/types.ts';
import { type ArchiveContent, readArchive } from './reader.ts';

const NAME_ANNOTATIONS = ['io.containerd.image.name', 'org.opencontainers.image.ref.name'];

export interface LoadComponents {
  readonly client: ContainerdClient;
  readonly content: ContentStore;
  readonly images: ImageStore;
  readonly assembler: Assembler;
  readonly platform: Platform;
  readonly now: () => number;
}

/** An entry of docker save's manifest.json. */
interface DockerImage {
  readonly Config: string;
  readonly RepoTags: readonly string[] | null;
  readonly Layers: readonly string[];
}

/** Resolves with the names that were loaded, or ids for images without one. */
export async function loadArchive(
  components: LoadComponents,
  tar: AsyncIterable<Buffer>,
  init: { leaseId: string; platforms?: readonly Platform[] },
): Promise<string[]> {
  const { client, content, now } = components;
  const loading = withLease(client, init.leaseId, now(), async (lease) => {
    const archive = await readArchive(content, tar, lease);
    const docker = dockerImages(archive);
    const index = archive.documents.get('index.json');
    const { platforms = [] } = init;
    const loader = new Loader(components, archive, { lease, platforms });
    const loaded = index
      ? await loader.fromIndex(parseIndex(index, 'index.json in the archive'), docker)
      : await loader.fromDockerManifest(docker);
    if (loaded.length > 0) return loaded;
    if (platforms.length > 0 && (index || docker.length > 0)) {
      const wanted = platforms.map(platformText).join(' or ');
      throw new SwarmError('SWM_NOT_FOUND', `the archive contains no image for ${wanted}`);
    }
    const message = 'the archive has neither manifest.json nor index.json: it contains no image';
    throw new SwarmError('SWM_INVALID_ARGUMENT', message, {
      hint: 'Create the archive with docker save. For a tar of a root filesystem, use import.',
    });
  });
  return loading.catch((error: unknown) => Promise.reject(explainDiskFull('the archive', error)));
}

class Loader {
  readonly #parts: LoadComponents;
  readonly #archive: ArchiveContent;
  readonly #lease: string;
  /** Empty for any platform, with a preference for the node's. */
  readonly #platforms: readonly Platform[];

  constructor(
    components: LoadComponents,
    archive: ArchiveContent,
    init: { lease: string; platforms: readonly Platform[] },
  ) {
    this.#parts = components;
    this.#archive = archive;
    this.#lease = init.lease;
    this.#platforms = init.platforms;
  }

  /** An OCI layout; names may stand in Docker's file beside it. */
  async fromIndex(index: Index, docker: readonly DockerImage[]): Promise<string[]> {
    const loaded: string[][] = [];
    const byId = new Map(docker.toReversed().map((one) => [this.#digestOf(one.Config), one]));
    for (const descriptor of index.manifests) {
      const target = await this.#manifestOf(descriptor);
      if (!target) continue;
      const image = await this.#parts.assembler.finish(target, this.#lease, { isLoaded: true });
      const own = NAME_ANNOTATIONS.map((key) => descriptor.annotations?.[key]).find(isReference);
      const same = byId.get(image.id);
      const names = same?.RepoTags ?? (own ? [own] : []);
      // RepoTags cannot hold a digest reference.
      loaded.push(await this.#name(image, own?.includes('@') ? [...names, own] : names));
    }
    return [...new Set(loaded.flat())];
  }

  async fromDockerManifest(docker: readonly DockerImage[]): Promise<string[]> {
    const loaded: string[][] = [];
    for (const { Config, RepoTags, Layers } of docker) {
      const config = await this.#archive.document(Config);
      if (!this.#isWanted(config)) continue;
      const layers = Layers.map((path) => this.#archive.layer(path));
      const image = await this.#parts.assembler.build(config, layers, this.#lease, {
        isLoaded: true,
      });
      loaded.push(await this.#name(image, RepoTags ?? []));
    }
    return loaded.flat();
  }

  /** The manifest for this machine; undefined for what is no image, as attestations. */
  async #manifestOf(
    descriptor: Descriptor,
    depth = 1,
    seen = new Set<string>(),
  ): Promise<Descriptor | undefined> {
    const { content, platform } = this.#parts;
    const { digest, mediaType, size } = descriptor;
    if (seen.has(digest) || !(await content.has(digest))) return undefined;
    if (isIndexType(mediaType)) {
      checkLimit(IMAGE_LIMITS.indexDepth, `index ${digest}`, depth + 1);
      const index = parseIndex(await content.read(digest));
      const wanted = this.#platforms.length > 0 ? this.#platforms : [platform];
      const ranked = wanted.flatMap((one) => rankManifests(index.manifests, one));
      // An archive often has the blobs of only one of its index's platforms.
      const others = index.manifests.filter((one) => one.platform?.os !== 'unknown');
      for (const entry of new Set([...ranked, ...others])) {
        const found = await this.#manifestOf(entry, depth + 1, seen);
        if (found) return found;
        seen.add(entry.digest);
      }
      return undefined;
    }
    if (!isManifestType(mediaType)) return undefined;
    const manifest = await content.readJson<Partial<Manifest> | null>(digest);
    const isImage = /image\.config|container\.image/.test(manifest?.config?.mediaType ?? '');
    if (!isImage) return undefined;
    const isFiltered = this.#platforms.length > 0;
    if (isFiltered && !this.#isWanted(await content.read(manifest?.config?.digest ?? '')))
      return undefined;
    return { digest, mediaType, size };
  }

  #isWanted(config: Buffer): boolean {
    if (this.#platforms.length === 0) return true;
    const image = (parseDocument(config, 'image config') ?? {}) as Partial<Platform>;
    return this.#platforms.some((platform) => isBuiltFor(image, platform));
  }

  async #name(image: StoredImage, tags: readonly string[]): Promise<string[]> {
    const names: string[] = [];
    for (const tag of tags) {
      const reference = parseReference(tag);
      await this.#parts.images.setName(canonicalName(reference), image.manifestDescriptor);
      names.push(familiarReference(reference));
    }
    return names.length > 0 ? names : [image.id];
  }

  #digestOf(path: string): string | undefined {
    return this.#archive.blobs.get(this.#archive.resolve(path))?.digest;
  }
}

/** The images of docker save's manifest.json; none without that file. */
export function dockerImages({ documents }: ArchiveContent): DockerImage[] {
  const data = documents.get('manifest.json');
  if (!data) return [];
  const json = new JsonReader({
    'manifest.json': parseDocument(data, 'manifest.json in the archive'),
  });
  const images = json.objects('manifest.json');
  checkLimit(IMAGE_LIMITS.indexEntries, 'manifest.json', images.length);
  return images.map((image) => ({
    Config: image.string('Config'),
    RepoTags: image.has('RepoTags') ? image.strings('RepoTags') : null,
    Layers: image.strings('Layers'),
  }));
}

/** OCI layouts may carry a bare tag there, which names nothing by itself. */
function isReference(text: string | undefined): text is string {
  return text !== undefined && /[/:]/.test(text);
}

import type { ContentStore } from './content.ts';
import { parseImageConfig, parseManifest } from './documents.ts';
import { labelImage } from './gc-labels.ts';
import { checkConfigLimits, checkDocumentLimits, checkManifestLimits } from './image-limits.ts';
import type { ImageStore, StoredImage } from './store.ts';
import { type Descriptor, type Manifest, MediaType } from './types.ts';
import { chainIds, type Unpacker } from './unpack.ts';

export interface AssemblerComponents {
  readonly content: ContentStore;
  readonly images: ImageStore;
  readonly unpacker: Unpacker;
  readonly snapshotter: string;
}

/** Makes images out of blobs that are in the content store. */
export class Assembler {
  /** Repeats an unpack after a full disk, since the stream that brought the layer cannot be repeated. */
  retrying = (unpack: () => Promise<unknown>): Promise<unknown> => unpack();
  readonly #parts: AssemblerComponents;

  constructor(components: AssemblerComponents) {
    this.#parts = components;
  }

  /** Writes a manifest for `config` and `layers`, then `finish`es the image. */
  async build(
    config: Buffer,
    layers: readonly Descriptor[],
    lease: string,
    options?: FinishOptions,
  ): Promise<StoredImage> {
    const { content } = this.#parts;
    const descriptor = await content.writeBuffer(config, MediaType.ociConfig, { lease });
    const manifest: Manifest = {
      schemaVersion: 2,
      mediaType: MediaType.ociManifest,
      config: descriptor,
      layers,
    };
    const target = await content.writeBuffer(
      Buffer.from(JSON.stringify(manifest)),
      MediaType.ociManifest,
      { lease },
    );
    return this.finish(target, lease, options);
  }

  /** Reads an arriving image whose manifest and config are stored. Throws SWM_INVALID_ARGUMENT over a limit. */
  async admit(target: Descriptor): Promise<StoredImage> {
    const { content, images } = this.#parts;
    const data = await content.read(target.digest);
    checkDocumentLimits(data, 'manifest');
    const manifest = parseManifest(data);
    checkManifestLimits(manifest);
    const config = await content.read(manifest.config.digest);
    checkDocumentLimits(config, 'image config');
    checkConfigLimits(parseImageConfig(config, manifest));
    return images.load(target);
  }

  /**
   * Unpacks an image whose manifest and config are stored, and records it under its id. Its layers
   * may still be on their way: each is waited for by `before`.
   */
  async finish(
    target: Descriptor,
    lease: string,
    options: FinishOptions = {},
  ): Promise<StoredImage> {
    const { content, images, unpacker, snapshotter } = this.#parts;
    const image = await this.admit(target);
    const { manifest, config } = image;
    const diffIds = config.rootfs.diff_ids;
    const chain = chainIds(diffIds);
    for (const [index, layer] of manifest.layers.entries()) {
      await options.before?.(layer, index);
      const chainId = chain[index] as string;
      const parent = chain[index - 1] ?? '';
      const diffId = diffIds[index] as string;
      await this.retrying(() => unpacker.apply(layer, { chainId, parent, diffId }, lease));
      await options.after?.(layer, index);
    }
    await labelImage(content, target.digest, { manifest, diffIds, snapshotter });
    await images.setId(image, options);
    return image;
  }
}

export interface FinishOptions {
  /** The image comes from a user's archive. */
  readonly isLoaded?: boolean;
  /** Called around the unpacking of each layer, lowest first. */
  before?(layer: Descriptor, index: number): Promise<void>;
  after?(layer: Descriptor, index: number): Promise<void>;
}

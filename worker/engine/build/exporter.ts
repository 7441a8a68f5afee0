import { createReadStream, createWriteStream } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import type { ToolVersion } from '../../../common/formats/tool-version.ts';
import { decompressed } from '../../runtime/image/store/compression.ts';
import { parseIndex, parseManifest } from '../../runtime/image/store/documents.ts';
import {
  BUILT_FOR_FIELD,
  type Descriptor,
  type ImageConfig,
} from '../../runtime/image/store/types.ts';
import type { ImagesApi, LayerWriter } from '../image/types.ts';
import type { Buildah, RunOptions } from './buildah/buildah.ts';
import { isLegacy } from './buildah/support.ts';
import { withoutMountPoints } from './mount-points.ts';
import { RecentMap } from './recent-map.ts';

const READ_OPTIONS = { highWaterMark: 1024 * 1024 };

interface Layer {
  /** In buildah's storage. */
  readonly diffId: string;
  /** Set for the layer of a RUN step, which is stored without its mount points. */
  readonly runKey: string | undefined;
}

interface StoredLayer extends Descriptor {
  readonly runDir?: string | undefined;
}

export interface ExportOptions extends RunOptions {
  readonly version: ToolVersion;
  /** The stack that is being deployed. */
  readonly stack?: string | undefined;
  /** Corrects the configuration that buildah wrote. */
  readonly amend?: ((config: ImageConfig) => ImageConfig) | undefined;
}

/** Copies images from buildah's storage to ours, without the layers that ours has. */
export class Exporter {
  readonly #buildah: Buildah;
  readonly #images: Pick<ImagesApi, 'assemble'>;
  /** By `runKey`. Other layers are stored under their diff ID. */
  readonly #runLayers = new RecentMap<StoredLayer>();

  constructor(components: { buildah: Buildah; images: Pick<ImagesApi, 'assemble'> }) {
    this.#buildah = components.buildah;
    this.#images = components.images;
  }

  /** `inherited` are the diff IDs of the base images. Resolves with our ID of the image. */
  async export(id: string, inherited: ReadonlySet<string>, run: ExportOptions): Promise<string> {
    const inspect = ['inspect', '--type=image', '--format={{.Config}}', id];
    const written = (await this.#buildah.run(inspect, run)).trimEnd();
    const text = run.amend ? JSON.stringify(run.amend(JSON.parse(written))) : written;
    const config = JSON.parse(text) as ImageConfig;
    const layers = layersOf(config, inherited);
    return this.#images.assemble(async (writer) => {
      const held = await Promise.all(layers.map((layer) => this.#hold(layer, writer)));
      const needed = new Set(layers.filter((_, at) => !held[at]).map(({ diffId }) => diffId));
      const skipped = layers.filter(({ diffId }) => !needed.has(diffId));
      const files = needed.size > 0 ? await this.#push(id, skipped, run) : [];
      const stored: StoredLayer[] = [];
      for (const [at, layer] of layers.entries())
        stored.push(
          held[at] ?? (await this.#store(layer, files[at] as string, stored.at(-1), writer)),
        );
      const rootfs = { ...config.rootfs, diff_ids: stored.map(({ digest }) => digest) };
      const isSame =
        config[BUILT_FOR_FIELD] === run.stack &&
        layers.every(({ diffId }, at) => diffId === rootfs.diff_ids[at]);
      return {
        config: Buffer.from(
          isSame ? text : JSON.stringify({ ...config, rootfs, [BUILT_FOR_FIELD]: run.stack }),
        ),
        layers: stored.map(({ mediaType, digest, size }) => ({ mediaType, digest, size })),
      };
    });
  }

  async #hold({ diffId, runKey }: Layer, writer: LayerWriter): Promise<StoredLayer | undefined> {
    if (!runKey) return writer.hold(diffId);
    const known = this.#runLayers.get(runKey);
    return known && (await writer.hold(known.digest)) ? known : undefined;
  }

  /** Resolves with the file of each layer. buildah skips a blob whose name exists in an OCI layout. */
  async #push(id: string, skipped: readonly Layer[], run: ExportOptions): Promise<string[]> {
    const dir = join(run.tmpDir, 'image');
    const pathOf = (digest: string) => join(dir, 'blobs', ...digest.split(':'));
    await mkdir(pathOf('sha256'), { recursive: true });
    for (const { diffId } of skipped) await writeFile(pathOf(diffId), '');
    // A layout always gets gzip, and level 0 only adds its framing.
    const flags = ['--quiet', '--format=v2s2', '--disable-compression'];
    if (!isLegacy(run.version)) flags.push('--compression-level=0');
    await this.#buildah.run(['push', ...flags, id, `oci:${dir}`], run);
    const [image] = parseIndex(await readFile(join(dir, 'index.json'))).manifests;
    const { layers } = parseManifest(await readFile(pathOf(image?.digest ?? '')));
    return layers.map(({ digest }) => pathOf(digest));
  }

  async #store(
    { diffId, runKey }: Layer,
    file: string,
    lower: StoredLayer | undefined,
    writer: LayerWriter,
  ): Promise<StoredLayer> {
    const tar = await decompressed(createReadStream(file, READ_OPTIONS));
    if (!runKey) {
      const stored = await writer.write(tar);
      if (stored.digest === diffId) return stored;
      throw new Error(`buildah exported layer ${diffId} with the digest ${stored.digest}`);
    }
    await pipeline(tar, createWriteStream(`${file}.tar`));
    const { content, runDir } = await withoutMountPoints(`${file}.tar`, lower?.runDir);
    const stored = { ...(await writer.write(content)), runDir };
    this.#runLayers.set(runKey, stored);
    return stored;
  }
}

function layersOf({ history, rootfs }: ImageConfig, inherited: ReadonlySet<string>): Layer[] {
  const diffIds = rootfs.diff_ids ?? [];
  // A base image may lack history, so the steps are matched to the layers from the top.
  const steps = (history ?? []).filter((entry) => !entry.empty_layer);
  return diffIds.map((diffId, index) => {
    const createdBy = steps.at(index - diffIds.length)?.created_by ?? '';
    const isRun = !inherited.has(diffId) && !createdBy.includes('#(nop)');
    return { diffId, runKey: isRun ? `${diffIds[index - 1]} ${diffId}` : undefined };
  });
}

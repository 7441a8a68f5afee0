import { createWriteStream } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import type { BuildInputs } from '../../../common/docker/build/inputs.ts';
import {
  type Dockerfile,
  dockerfileError,
  type Instruction,
} from '../../../common/docker/dockerfile/parser.ts';
import type { ToolVersion } from '../../../common/formats/tool-version.ts';
import { parsePlatform } from '../../runtime/image/store/platform.ts';
import { parseReference } from '../../runtime/image/store/reference.ts';
import type { Platform } from '../../runtime/image/store/types.ts';
import type { BuildOptions, ImageDetail, ImagesApi, Progress } from '../types.ts';
import { type BaseImage, baseImages, contextName, type DockerfileInit } from './base-images.ts';
import type { Buildah, RunOptions } from './buildah/buildah.ts';
import { checkTriggers } from './buildah/support.ts';

export interface BaseInit extends RunOptions {
  readonly dockerfile: Dockerfile;
  readonly inputs: BuildInputs;
  readonly progress: Progress;
  readonly version: ToolVersion;
}

/** The base images of a build, once buildah's storage has them. */
export interface ProvidedBases {
  /** Image IDs by the names in the Dockerfile. */
  readonly ids: Map<string, string>;
  /** Image IDs of the FROM instructions whose name stands for another platform's image in `ids`. */
  readonly otherPlatforms: Map<Instruction, string>;
  /** By line, the image IDs of the FROM instructions that run no ONBUILD trigger. */
  readonly withoutTriggers: Map<number, string>;
  readonly layers: Set<string>;
  /** By image ID. */
  readonly images: Map<string, ImageDetail>;
}

/** Gives buildah its base images from ours, so that it needs no login and finds local-only images. */
export class BaseProvider {
  readonly #buildah: Buildah;
  readonly #images: ImagesApi;
  readonly #host: Platform;
  readonly #copied = new Set<string>();

  constructor(components: { buildah: Buildah; images: ImagesApi }, host: Platform) {
    this.#buildah = components.buildah;
    this.#images = components.images;
    this.#host = host;
  }

  /** Call it when buildah's storage may have lost images. */
  forget(): void {
    this.#copied.clear();
  }

  async provide(options: BuildOptions, init: BaseInit): Promise<ProvidedBases> {
    const provided: ProvidedBases = {
      ids: new Map(),
      otherPlatforms: new Map(),
      withoutTriggers: new Map(),
      layers: new Set(),
      images: new Map(),
    };
    const found = new Map<string, ImageDetail>();
    // COPY and RUN first: only a FROM can be rewritten to another image.
    const isFrom = (base: BaseImage) => Number(base.instruction.name === 'FROM');
    for (const base of this.#bases(options, init).toSorted((a, b) => isFrom(a) - isFrom(b))) {
      const key = `${base.reference} ${base.platform}`;
      const image =
        found.get(key) ?? (await this.#find(base, { ...options, pull: base.pull }, init));
      const id = image.id.replace('sha256:', '');
      const triggers = image.config.OnBuild ?? [];
      if (isFrom(base)) checkTriggers(init.version, base.reference, triggers);
      if (triggers.length === 0) provided.withoutTriggers.set(base.instruction.line, id);
      await this.#copyToBuildah(image, init);
      found.set(key, image);
      provided.images.set(id, image);
      for (const layer of image.layers) provided.layers.add(layer);
      if ((provided.ids.get(base.word) ?? id) === id) provided.ids.set(base.word, id);
      else provided.otherPlatforms.set(base.instruction, id);
    }
    return provided;
  }

  dockerfileInit({ args, platform, target }: BuildOptions, inputs: BuildInputs): DockerfileInit {
    const names = [...Object.keys(inputs.Images), ...Object.keys(inputs.Directories)];
    const contexts = new Set(names.map(contextName));
    return { args, contexts, target, host: this.#host, platform: this.#parse(platform || 'linux') };
  }

  /** The images that the Dockerfile needs, after the additional contexts have replaced their names. */
  #bases(
    options: BuildOptions,
    { dockerfile, inputs }: BaseInit,
  ): (BaseImage & { pull: boolean })[] {
    const { pull } = options;
    const images = new Map(
      Object.entries(inputs.Images).map(([name, one]) => [contextName(name), one]),
    );
    return baseImages(dockerfile, this.dockerfileInit(options, inputs)).flatMap((base) => {
      const { instruction, reference } = base;
      const image = images.get(contextName(reference));
      if (image) return [{ ...base, reference: image.Image, pull: pull && !image.Local }];
      if (!Object.hasOwn(inputs.Directories, reference)) return [{ ...base, pull }];
      if (instruction.name !== 'FROM') return [];
      const remedy = `use "FROM scratch" and "COPY --from=${reference} . /"`;
      throw dockerfileError(
        instruction.line,
        `buildah cannot start a stage from a directory: ${remedy}`,
      );
    });
  }

  async #copyToBuildah({ id }: ImageDetail, init: RunOptions): Promise<void> {
    if (this.#copied.has(id)) return;
    const known = await this.#buildah.run(['images', '--all', '--quiet', '--no-trunc'], init);
    if (!known.includes(id.replace('sha256:', ''))) {
      const archive = join(init.tmpDir, 'base.tar');
      await pipeline(await this.#images.save([id]), createWriteStream(archive));
      await this.#buildah.run(['pull', '--quiet', `docker-archive:${archive}`], init);
      await rm(archive);
    }
    this.#copied.add(id);
  }

  /** Throws SWM_NOT_FOUND if the image exists only for another platform. */
  async #find(
    { platform, reference }: BaseImage,
    options: BuildOptions,
    { progress, signal }: BaseInit,
  ): Promise<ImageDetail> {
    const wanted = platform || options.platform;
    const fits = ({ os, architecture }: ImageDetail) =>
      !wanted ||
      (this.#parse(wanted).architecture === architecture && this.#parse(wanted).os === os);
    const mismatch = ({ os, architecture }: ImageDetail, detail = '') =>
      new SwarmError(
        'SWM_NOT_FOUND',
        `image with reference ${reference} was found but does not match the specified platform: wanted ${wanted}, actual: ${os}/${architecture}${detail}`,
      );
    const local = options.pull ? undefined : await this.#local(reference);
    if (local && fits(local)) return local;
    const auth = options.auth[parseReference(reference).domain];
    const pulling = this.#images.pull(reference, {
      progress,
      ...(signal ? { signal } : {}),
      ...(auth ? { auth } : {}),
      ...(wanted ? { platform: wanted } : {}),
    });
    const pulled = await pulling.catch((error: unknown) => {
      throw local && isSwarmError(error)
        ? mismatch(local, `; pull failed: ${error.message}`)
        : error;
    });
    if (!fits(pulled)) throw mismatch(pulled);
    return pulled;
  }

  async #local(reference: string): Promise<ImageDetail | undefined> {
    try {
      return await this.#images.inspect(reference);
    } catch (error) {
      if (isSwarmError(error, 'SWM_NOT_FOUND')) return undefined;
      throw error;
    }
  }

  /** Whether one of the images is here, or none was named. */
  async hasAny(references: readonly string[]): Promise<boolean> {
    for (const reference of references) if (await this.#local(reference)) return true;
    return references.length === 0;
  }

  #parse(platform: string): Platform {
    return parsePlatform(platform, this.#host);
  }
}

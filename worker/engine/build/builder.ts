import { createWriteStream } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import type { Clock } from '../../../common/async/clock.ts';
import { Mutex } from '../../../common/async/semaphore.ts';
import {
  type Dockerfile,
  type Instruction,
  parseDockerfile,
} from '../../../common/dockerfile/parser.ts';
import { isSwarmError, SwarmError } from '../../../common/errors.ts';
import { parsePlatform } from '../../runtime/image/platform.ts';
import { parseReference } from '../../runtime/image/reference.ts';
import type { Platform } from '../../runtime/image/types.ts';
import { unmountBelow } from '../../runtime/rootfs.ts';
import { diskUsage } from '../disk-usage.ts';
import type { EventBus } from '../events.ts';
import type {
  BuildCache,
  BuilderApi,
  BuildOptions,
  BuiltImage,
  ImageDetail,
  ImagesApi,
  Progress,
} from '../types.ts';
import { type BaseImage, baseImages, withImageIds } from './base-images.ts';
import { unpackContext } from './build-context.ts';
import { checkBuildLimits } from './build-limits.ts';
import { Buildah } from './buildah.ts';
import { type BuildPaths, buildArguments } from './buildah-arguments.ts';
import { cachesCorrectly, checkDockerfile, checkTriggers } from './buildah-support.ts';
import { builtArchive } from './built-archive.ts';
import type { StepNetworks } from './step-networks.ts';
import { nameOf } from './tags.ts';
import { ToolVersion } from './tool-version.ts';

export interface BuilderComponents {
  readonly clock: Clock;
  readonly events: Pick<EventBus, 'emit'>;
  readonly images: ImagesApi;
  readonly networks: Pick<StepNetworks, 'open'>;
}

export interface BuilderInit {
  /** What stays here between builds is their cache. */
  readonly dir: string;
  readonly runDir: string;
  readonly platform: Platform;
  readonly program?: string;
}

interface Progressing {
  readonly progress: Progress;
  readonly signal?: AbortSignal;
}

/** A build whose context is here. */
interface Received extends Progressing {
  /** Has the files of this build alone. */
  readonly tmpDir: string;
  readonly dockerfile: Dockerfile;
  /** The Dockerfile's text, decoded. */
  readonly text: string;
  readonly version: ToolVersion;
}

/** The base images of a build, once buildah's storage has them. */
interface ProvidedBases {
  /** Image IDs by the names in the Dockerfile. */
  readonly ids: Map<string, string>;
  /** Image IDs of the FROM instructions whose name stands for another platform's image in `ids`. */
  readonly otherPlatforms: Map<Instruction, string>;
  readonly layers: Set<string>;
}

const STORAGE = 'storage';

/**
 * Builds with `buildah`. It gets its base images from ours, so that those which no registry has are
 * found, and gives the result back as an archive.
 */
export class Builder implements BuilderApi {
  readonly #clock: Clock;
  readonly #events: Pick<EventBus, 'emit'>;
  readonly #images: ImagesApi;
  readonly #networks: Pick<StepNetworks, 'open'>;
  readonly #buildah: Buildah;
  readonly #init: BuilderInit;
  readonly #storage: string;
  readonly #turns = new Mutex();

  constructor(components: BuilderComponents, init: BuilderInit) {
    const { dir, program = 'buildah', runDir } = init;
    this.#clock = components.clock;
    this.#events = components.events;
    this.#images = components.images;
    this.#networks = components.networks;
    this.#init = init;
    this.#storage = join(dir, STORAGE);
    this.#buildah = new Buildah(components, { program, root: this.#storage, runRoot: runDir });
  }

  /** Removes what builds have left that ended with their daemon. */
  async start(): Promise<void> {
    const { dir } = this.#init;
    await mkdir(dir, { recursive: true, mode: 0o700 });
    const left = (await readdir(dir)).filter((name) => name !== STORAGE);
    for (const name of left) await rm(join(dir, name), { recursive: true });
  }

  /** Waits for its turn once the context is here: a slow client keeps nobody else waiting. */
  async build(
    context: AsyncIterable<Buffer>,
    options: BuildOptions,
    init: Progressing,
  ): Promise<BuiltImage> {
    checkBuildLimits(options);
    const names = options.tags.map(nameOf);
    const tmpDir = await mkdtemp(join(this.#init.dir, 'build-'));
    try {
      // Fails where the program is missing, before a large context is sent.
      const version = new ToolVersion(await this.#buildah.run(['--version'], { ...init, tmpDir }));
      const text = await unpackContext(context, pathsIn(tmpDir).context, options.dockerfile);
      const dockerfile = parseDockerfile(text);
      if (dockerfile.instructions.length === 0) {
        throw new SwarmError(
          'SWM_INVALID_ARGUMENT',
          `${options.dockerfile}: file with no instructions`,
        );
      }
      checkDockerfile(version, dockerfile, { ...options, text });
      const received = { ...init, dockerfile, text, tmpDir, version };
      return await this.#turns.run(async () => {
        init.signal?.throwIfAborted();
        const id = await this.#build(options, received).finally(() => this.#markUsed());
        this.#events.emit('image', 'create', id, { name: id });
        for (const name of names) await this.#images.tag(id, name, '');
        return { id, names };
      });
    } finally {
      await rm(tmpDir, { recursive: true, force: true });
    }
  }

  prune(): Promise<number> {
    return this.#turns.run(async () => {
      const { bytes } = await this.cache();
      for (const dir of [this.#storage, this.#init.runDir]) {
        await mkdir(dir, { recursive: true });
        unmountBelow(dir);
        await rm(dir, { recursive: true });
      }
      return bytes;
    });
  }

  async cache(): Promise<BuildCache> {
    const found = await stat(this.#storage).catch(() => undefined);
    const times = { createdAt: found?.birthtimeMs ?? 0, usedAt: found?.mtimeMs ?? 0 };
    return { bytes: await diskUsage(this.#storage), ...times };
  }

  /** A build that finds all of its steps in the cache may leave the folder's time as it was. */
  async #markUsed(): Promise<void> {
    const now = new Date(this.#clock.now());
    await utimes(this.#storage, now, now).catch(() => undefined);
  }

  async #build(options: BuildOptions, init: Received): Promise<string> {
    // Containers of a build that was cut short.
    await this.#buildah.run(['rm', '--all'], init);
    const { dockerfile, signal, tmpDir, version } = init;
    const { ids, otherPlatforms, layers } = await this.#provideBases(options, init);
    const paths = pathsIn(tmpDir);
    await writeFile(paths.dockerfile, withImageIds(init.text, otherPlatforms));
    // buildah prints the IDs that it gets in place of the names.
    const withNames = (text: string) =>
      [...ids].reduce((named, [word, id]) => named.replaceAll(id, word), text);
    const usesCache =
      cachesCorrectly(version, dockerfile) && (await this.#hasAny(options.cacheFrom));
    const noCache = options.noCache || !usesCache;
    const network = await this.#networks.open(options.network);
    try {
      const sources = { bases: Object.fromEntries(ids), network: network.arguments };
      await this.#buildah.run(buildArguments({ ...options, noCache }, paths, sources), {
        output: (text) => init.progress({ stream: withNames(text) }),
        signal,
        tmpDir,
      });
    } finally {
      await network.close();
    }
    return this.#import((await readFile(paths.idFile, 'utf8')).trim(), layers, init);
  }

  async #provideBases(options: BuildOptions, init: Received): Promise<ProvidedBases> {
    const platform = this.#parse(options.platform || 'linux');
    const { args, target } = options;
    const bases = baseImages(init.dockerfile, {
      args,
      target,
      host: this.#init.platform,
      platform,
    });
    const provided: ProvidedBases = {
      ids: new Map(),
      otherPlatforms: new Map(),
      layers: new Set(),
    };
    const found = new Map<string, ImageDetail>();
    // COPY and RUN first: only a FROM can be rewritten to another image.
    const isFrom = (base: BaseImage) => Number(base.instruction.name === 'FROM');
    for (const base of bases.toSorted((a, b) => isFrom(a) - isFrom(b))) {
      const key = `${base.reference} ${base.platform}`;
      const image = found.get(key) ?? (await this.#find(base, options, init));
      if (isFrom(base)) checkTriggers(init.version, base.reference, image.config.OnBuild ?? []);
      if (!found.has(key)) await this.#copyToBuildah(image, init);
      found.set(key, image);
      for (const layer of image.layers) provided.layers.add(layer);
      const id = image.id.replace('sha256:', '');
      if ((provided.ids.get(base.word) ?? id) === id) provided.ids.set(base.word, id);
      else provided.otherPlatforms.set(base.instruction, id);
    }
    return provided;
  }

  async #copyToBuildah({ id }: ImageDetail, init: Received): Promise<void> {
    const known = await this.#buildah.run(['images', '--all', '--quiet', '--no-trunc'], init);
    if (known.includes(id.replace('sha256:', ''))) return;
    const archive = join(init.tmpDir, 'base.tar');
    await pipeline(await this.#images.save([id]), createWriteStream(archive));
    await this.#buildah.run(['pull', '--quiet', `docker-archive:${archive}`], init);
    await rm(archive);
  }

  /** Throws SWM_NOT_FOUND if the image exists only for another platform. */
  async #find(
    { platform, reference }: BaseImage,
    options: BuildOptions,
    { progress, signal }: Progressing,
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
  async #hasAny(references: readonly string[]): Promise<boolean> {
    for (const reference of references) if (await this.#local(reference)) return true;
    return references.length === 0;
  }

  #parse(platform: string): Platform {
    return parsePlatform(platform, this.#init.platform);
  }

  async #import(id: string, inherited: ReadonlySet<string>, init: Received): Promise<string> {
    const dir = join(init.tmpDir, 'image');
    await this.#buildah.run(['push', '--quiet', '--disable-compression', id, `dir:${dir}`], init);
    const [loaded = ''] = await this.#images.load(builtArchive(dir, inherited));
    return (await this.#images.inspect(loaded)).id;
  }
}

function pathsIn(dir: string): BuildPaths {
  return {
    context: join(dir, 'context'),
    dockerfile: join(dir, 'Dockerfile'),
    idFile: join(dir, 'id'),
  };
}

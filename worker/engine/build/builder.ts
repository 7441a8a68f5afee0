import { createReadStream, createWriteStream } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { pipeline } from 'node:stream/promises';
import dockerignore from '@balena/dockerignore';
import type { Clock } from '../../../common/async/clock.ts';
import { Mutex } from '../../../common/async/semaphore.ts';
import { familiarReference } from '../../../common/docker/image-reference.ts';
import { withinPatternLimit } from '../../../common/docker/user-pattern.ts';
import { isSwarmError, SwarmError } from '../../../common/errors.ts';
import { REQUEST_LIMITS } from '../../../common/limits/http.ts';
import { BUILD_LIMITS } from '../../../common/limits/image.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { parsePlatform } from '../../runtime/image/platform.ts';
import { parseReference } from '../../runtime/image/reference.ts';
import type { Platform } from '../../runtime/image/types.ts';
import { RootedFs } from '../../runtime/rooted-fs.ts';
import { unmountBelow } from '../../runtime/rootfs.ts';
import { writeTree } from '../archive/write.ts';
import { diskUsage } from '../disk-usage.ts';
import type {
  BuildCache,
  BuilderApi,
  BuildOptions,
  BuiltImage,
  ImageDetail,
  ImagesApi,
  Progress,
} from '../types.ts';
import { type BaseImage, baseImages } from './base-images.ts';
import { checkBuildLimits } from './build-limits.ts';
import { Buildah } from './buildah.ts';
import { type BuildPaths, buildArguments } from './buildah-arguments.ts';
import type { StepNetworks } from './step-networks.ts';

export interface BuilderComponents {
  readonly clock: Clock;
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
  readonly dockerfile: string;
}

const STORAGE = 'storage';

/**
 * Builds with `buildah`. It gets its base images from ours, so that those which no registry has are
 * found, and gives the result back as an archive.
 */
export class Builder implements BuilderApi {
  readonly #clock: Clock;
  readonly #images: ImagesApi;
  readonly #networks: Pick<StepNetworks, 'open'>;
  readonly #buildah: Buildah;
  readonly #init: BuilderInit;
  readonly #storage: string;
  readonly #turns = new Mutex();

  constructor(components: BuilderComponents, init: BuilderInit) {
    const { dir, program = 'buildah', runDir } = init;
    this.#clock = components.clock;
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
      await this.#buildah.run(['--version'], { ...init, tmpDir });
      const dockerfile = await unpack(context, pathsIn(tmpDir), options.dockerfile);
      return await this.#turns.run(async () => {
        init.signal?.throwIfAborted();
        const id = await this.#build(options, { ...init, dockerfile, tmpDir }).finally(() =>
          this.#markUsed(),
        );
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
    const { dockerfile, signal, tmpDir } = init;
    const platform = this.#parse(options.platform || 'linux');
    const { args, target } = options;
    const bases = baseImages(dockerfile, { args, target, host: this.#init.platform, platform });
    const ids: Record<string, string> = {};
    for (const base of bases) ids[base.word] = await this.#provide(base, options, init);
    const paths = pathsIn(tmpDir);
    // It prints the ids that it gets in the place of names.
    const withNames = (text: string) =>
      Object.entries(ids).reduce((named, [word, id]) => named.replaceAll(id, word), text);
    const noCache = options.noCache || !(await this.#hasAny(options.cacheFrom));
    const network = await this.#networks.open(options.network);
    try {
      const sources = { bases: ids, network: network.arguments };
      await this.#buildah.run(buildArguments({ ...options, noCache }, paths, sources), {
        output: (text) => init.progress({ stream: withNames(text) }),
        signal,
        tmpDir,
      });
    } finally {
      await network.close();
    }
    return this.#takeOver((await readFile(paths.idFile, 'utf8')).trim(), init);
  }

  /** Resolves with the id under which the builder has the image. */
  async #provide(base: BaseImage, options: BuildOptions, init: Received): Promise<string> {
    const image = await this.#find(base, options, init);
    const id = image.id.replace('sha256:', '');
    const known = await this.#buildah.run(['images', '--all', '--quiet', '--no-trunc'], init);
    if (known.includes(id)) return id;
    const archive = join(init.tmpDir, 'base.tar');
    await pipeline(await this.#images.save([image.id]), createWriteStream(archive));
    await this.#buildah.run(['pull', '--quiet', `docker-archive:${archive}`], init);
    await rm(archive);
    return id;
  }

  async #find(
    { platform, reference }: BaseImage,
    options: BuildOptions,
    { progress, signal }: Progressing,
  ): Promise<ImageDetail> {
    const wanted = platform || options.platform;
    const local = options.pull ? undefined : await this.#local(reference);
    const matchesPlatform = !wanted || this.#parse(wanted).architecture === local?.architecture;
    if (local && matchesPlatform) return local;
    const auth = options.auth[parseReference(reference).domain];
    return this.#images.pull(reference, {
      progress,
      ...(signal ? { signal } : {}),
      ...(auth ? { auth } : {}),
      ...(wanted ? { platform: wanted } : {}),
    });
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

  async #takeOver(id: string, init: Received): Promise<string> {
    const archive = join(init.tmpDir, 'image.tar');
    await this.#buildah.run(['push', '--quiet', id, `docker-archive:${archive}`], init);
    const [loaded = ''] = await this.#images.load(createReadStream(archive));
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

/**
 * The context's links lead nowhere but into it. The files that the builder reads by itself are copied out
 * of it for the same reason. Resolves with the Dockerfile.
 */
async function unpack(
  tar: AsyncIterable<Buffer>,
  paths: BuildPaths,
  path: string,
): Promise<string> {
  await mkdir(paths.context, { mode: 0o700 });
  const root = RootedFs.at(paths.context);
  try {
    await writeTree(root, '/', tar, { noOverwriteDirNonDir: false });
    const dockerfile = await root.readText(path, BUILD_LIMITS.dockerfile.max);
    if (dockerfile.trim() === '') {
      const message = `Dockerfile "${path}" is missing from the build context or is empty`;
      throw new SwarmError('SWM_INVALID_ARGUMENT', message);
    }
    await writeFile(paths.dockerfile, dockerfile);
    await removeIgnored(root, ['.dockerignore', path]);
    return dockerfile;
  } finally {
    root.close();
  }
}

/**
 * Clients leave out what `.dockerignore` says, but for these files, which the builder needs: the steps do
 * not see them then.
 */
async function removeIgnored(root: RootedFs, paths: readonly string[]): Promise<void> {
  const patterns = await root.readText('.dockerignore', BUILD_LIMITS.dockerfile.max);
  // Compiling a regular expression cannot be interrupted.
  for (const [line] of patterns.matchAll(/^[^#\r\n].*/gm)) {
    checkLimit(REQUEST_LIMITS.pattern, '.dockerignore', line.length);
  }
  const inside = paths.map((one) => posix.join('/', one).slice(1));
  const ignored = withinPatternLimit('.dockerignore', () =>
    inside.filter((path) => dockerignore.default().add(patterns).ignores(path)),
  );
  for (const path of ignored) {
    const directory = root.directory(posix.dirname(path));
    try {
      await rm(directory.child(posix.basename(path)), { force: true });
    } finally {
      directory.close();
    }
  }
}

function nameOf(tag: string): string {
  const reference = parseReference(tag);
  if (!reference.digest) return familiarReference(reference);
  throw new SwarmError(
    'SWM_INVALID_ARGUMENT',
    `invalid tag "${tag}": a tag cannot contain a digest`,
  );
}

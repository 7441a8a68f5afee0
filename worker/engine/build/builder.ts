import { mkdir, mkdtemp, readdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../common/async/clock.ts';
import { Mutex } from '../../../common/async/semaphore.ts';
import { TimeSlices } from '../../../common/async/time-slices.ts';
import { invalid } from '../../../common/base/errors.ts';
import { type ContextManifest, digestOf } from '../../../common/docker/build/context-manifest.ts';
import type { BuildInputs } from '../../../common/docker/build/inputs.ts';
import { withArgumentKeys } from '../../../common/docker/dockerfile/argument-keys.ts';
import { parseDockerfile } from '../../../common/docker/dockerfile/parser.ts';
import { withPortableSecretMounts } from '../../../common/docker/dockerfile/secret-mounts.ts';
import { ToolVersion } from '../../../common/formats/tool-version.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { Platform } from '../../runtime/image/store/types.ts';
import { unmountBelow } from '../../runtime/rootfs.ts';
import { diskUsage } from '../disk/usage.ts';
import type { EventBus } from '../events.ts';
import type { BuildCache, BuilderApi, BuildOptions, BuiltImage, ImagesApi } from '../types.ts';
import { parentStages, withImageIds } from './base-images.ts';
import { type BaseInit, BaseProvider } from './base-provider.ts';
import { unpackContext } from './build-context.ts';
import { checkBuildLimits } from './build-limits.ts';
import { buildArguments, type StepSources } from './buildah/arguments.ts';
import { Buildah } from './buildah/buildah.ts';
import { cachesCorrectly, checkDockerfile, isLegacy } from './buildah/support.ts';
import { nextCheckpoint } from './checkpoints.ts';
import { ContextCache } from './context/context-cache.ts';
import { Exporter } from './exporter.ts';
import { FailedStep } from './failed-step.ts';
import { LegacyBuild } from './legacy-build.ts';
import { RecentMap } from './recent-map.ts';
import { removePath } from './remove-path.ts';
import { SecretFiles } from './secret-files.ts';
import type { StepNetworks } from './step-networks.ts';
import { nameOf } from './tags.ts';

export interface BuilderComponents {
  readonly clock: Clock;
  readonly events: Pick<EventBus, 'emit'>;
  readonly images: ImagesApi;
  readonly logger: Pick<Logger, 'warn'>;
  readonly networks: Pick<StepNetworks, 'open'>;
}

export interface BuilderInit {
  /** What stays here between builds is their cache. */
  readonly dir: string;
  readonly runDir: string;
  readonly platform: Platform;
  readonly program?: string;
}

/** A build whose context has arrived. */
interface Received extends BaseInit {
  /** The Dockerfile's text, decoded. */
  readonly text: string;
}

/** Runs `buildah build` with the text of a Dockerfile. Resolves with buildah's ID of the image. */
type RunSteps = (text: string, overrides?: Partial<BuildOptions>) => Promise<string>;

const STORAGE = 'storage';
const CONTEXTS = 'contexts';
const NO_INPUTS: BuildInputs = { Directories: {}, Images: {}, Secrets: {} };

/** Builds with `buildah`, which has a storage of its own. */
export class Builder implements BuilderApi {
  readonly #parts: BuilderComponents;
  readonly #init: BuilderInit;
  readonly #storage: string;
  readonly #buildah: Buildah;
  readonly #bases: BaseProvider;
  readonly #contexts: ContextCache;
  readonly #exporter: Exporter;
  readonly #secrets: SecretFiles;
  /** buildah's image IDs. */
  readonly #checkpoints = new RecentMap<string>();
  readonly #lock = new Mutex();
  /** False if the last build may have left containers. */
  #isClean = false;

  constructor(components: BuilderComponents, init: BuilderInit) {
    const { dir, platform, program = 'buildah', runDir } = init;
    const storage = join(dir, STORAGE);
    const buildah = new Buildah(components, { program, root: storage, runRoot: runDir });
    this.#parts = components;
    this.#init = init;
    this.#storage = storage;
    this.#buildah = buildah;
    this.#bases = new BaseProvider({ ...components, buildah }, platform);
    this.#contexts = new ContextCache(components, { dir: join(dir, CONTEXTS) });
    this.#exporter = new Exporter({ ...components, buildah });
    this.#secrets = new SecretFiles({ runDir, storage });
  }

  /** Removes the files of builds that ended with their daemon. */
  async start(): Promise<void> {
    const { dir } = this.#init;
    await mkdir(dir, { recursive: true, mode: 0o700 });
    await this.#secrets.remove();
    const left = (await readdir(dir)).filter((name) => name !== STORAGE && name !== CONTEXTS);
    for (const name of left) await rm(join(dir, name), { recursive: true });
  }

  async receiveContext(tar: AsyncIterable<Buffer>): Promise<string[]> {
    // Fails where buildah is missing, before a large context is sent.
    if (!this.#isClean) await this.#buildah.run(['--version'], { tmpDir: this.#init.dir });
    return this.#contexts.receive(tar).catch((error: unknown) => {
      this.#trimLater();
      throw error;
    });
  }

  /** Takes the lock once the context is here, so that a slow client delays no other. */
  async build(
    context: AsyncIterable<Buffer>,
    options: BuildOptions,
    { inputs = NO_INPUTS, ...init }: Parameters<BuilderApi['build']>[2],
  ): Promise<BuiltImage> {
    checkBuildLimits(options);
    const { events, images } = this.#parts;
    const names = options.tags.map(nameOf);
    const tmpDir = await mkdtemp(join(this.#init.dir, 'build-'));
    try {
      const version = new ToolVersion(await this.#buildah.run(['--version'], { ...init, tmpDir }));
      const text = withPortableSecretMounts(
        inputs.Context?.Dockerfile ??
          (await unpackContext(context, join(tmpDir, 'context'), options.dockerfile)),
      );
      const dockerfile = parseDockerfile(text);
      if (dockerfile.instructions.length === 0)
        throw invalid(`${options.dockerfile}: file with no instructions`);
      checkDockerfile(version, dockerfile, { ...options, text });
      const received = { ...init, dockerfile, inputs, text, tmpDir, version };
      return await this.#lock.run(async () => {
        init.signal?.throwIfAborted();
        const id = await this.#buildAndCleanUp(options, received);
        events.emit('image', 'create', id, { name: id });
        for (const name of names) await images.tag(id, name, '');
        return { id, names };
      });
    } finally {
      this.#trimLater();
      await removePath(tmpDir);
    }
  }

  prune(): Promise<number> {
    return this.#lock.run(async () => {
      const { bytes } = await this.cache();
      this.#forgetImages();
      await this.#contexts.prune();
      for (const dir of [this.#storage, this.#init.runDir]) {
        await mkdir(dir, { recursive: true });
        unmountBelow(dir);
        await removePath(dir);
      }
      return bytes;
    });
  }

  async cache(): Promise<BuildCache> {
    const contexts = join(this.#init.dir, CONTEXTS);
    const found = await stat(this.#storage).catch(() => stat(contexts).catch(() => undefined));
    const times = { createdAt: found?.birthtimeMs ?? 0, usedAt: found?.mtimeMs ?? 0 };
    return { bytes: (await diskUsage(this.#storage)) + (await diskUsage(contexts)), ...times };
  }

  #trimLater(): void {
    this.#lock
      .run(() => this.#contexts.trim())
      .catch((err: unknown) =>
        this.#parts.logger.warn({ err }, 'cannot trim the build context cache'),
      );
  }

  #forgetImages(): void {
    this.#bases.forget();
    this.#checkpoints.clear();
  }

  async #buildAndCleanUp(options: BuildOptions, init: Received): Promise<string> {
    try {
      if (!this.#isClean) await this.#buildah.run(['rm', '--all'], init);
      this.#isClean = true;
      return await this.#build(options, init);
    } catch (error) {
      this.#isClean = false;
      if (!(error instanceof FailedStep)) this.#forgetImages();
      throw error;
    } finally {
      await this.#secrets.remove();
      // A build with only cached steps may leave the directory's time as it was.
      const now = new Date(this.#parts.clock.now());
      await utimes(this.#storage, now, now).catch(() => undefined);
    }
  }

  async #build(options: BuildOptions, init: Received): Promise<string> {
    const { dockerfile, inputs, progress, signal, tmpDir, version } = init;
    const { context, directories, manifest } = await this.#checkOut(init);
    const provided = await this.#bases.provide(options, init);
    const { ids, otherPlatforms, layers, withoutTriggers } = provided;
    // buildah prints the IDs that it gets in place of the names.
    const output = (text: string) =>
      progress({
        stream: [...ids].reduce((named, [word, id]) => named.replaceAll(id, word), text),
      });
    const usesCache =
      cachesCorrectly(version, dockerfile) && (await this.#bases.hasAny(options.cacheFrom));
    const noCache = options.noCache || !usesCache;
    if (noCache) this.#checkpoints.clear();
    const paths = { dockerfile: join(tmpDir, 'Dockerfile'), idFile: join(tmpDir, 'id') };
    const secrets = await this.#secrets.write(inputs.Secrets);
    const network = await this.#parts.networks.open(options.network, {
      isLegacy: isLegacy(version),
    });
    const run = async (
      text: string,
      given: BuildOptions,
      sources: Partial<StepSources>,
      dir = context,
    ) => {
      await writeFile(paths.dockerfile, withArgumentKeys(text, options.args));
      const all = { bases: {}, network: network.arguments, secrets, ...sources };
      const args = buildArguments({ ...given, noCache }, { ...paths, context: dir }, all);
      await this.#buildah.run(args, { output, signal, tmpDir });
      return (await readFile(paths.idFile, 'utf8')).trim().replace('sha256:', '');
    };
    const dockerfileInit = this.#bases.dockerfileInit(options, inputs);
    const legacy = isLegacy(version)
      ? new LegacyBuild({
          run: (text, given, dir) => run(text, given, { isLegacy: true }, dir),
          dockerfileInit,
          directories,
          provided,
        })
      : undefined;
    const runSteps: RunSteps = (text, overrides) =>
      legacy?.run(text, { ...options, ...overrides }) ??
      run(text, { ...options, ...overrides }, { bases: Object.fromEntries(ids), directories });
    try {
      const text = withImageIds(
        init.text,
        new Map([...otherPlatforms, ...parentStages(dockerfile, dockerfileInit)]),
      );
      const split = { bases: withoutTriggers, output, runSteps };
      const rest =
        manifest && !noCache ? await this.#skipToCheckpoints(text, options, manifest, split) : text;
      const amend = legacy?.amendment(text, options, version);
      return await this.#exporter.export(await runSteps(rest), layers, { ...init, amend });
    } finally {
      await network.close();
    }
  }

  async #checkOut({ inputs: { Context, Directories }, tmpDir }: Received) {
    // The prefixes keep two contexts of one build from sharing a directory.
    const main = Context && (await this.#contexts.checkOut({ ...Context, Key: ` ${Context.Key}` }));
    const directories: Record<string, string> = {};
    for (const [name, { Key, Pages }] of Object.entries(Directories))
      directories[name] = (await this.#contexts.checkOut({ Key: `${name} ${Key}`, Pages })).dir;
    return { context: main?.dir ?? join(tmpDir, 'context'), directories, manifest: main?.manifest };
  }

  /** Finds or builds each checkpoint. Resolves with the Dockerfile of the remaining steps. */
  async #skipToCheckpoints(
    whole: string,
    { args, platform, target }: BuildOptions,
    manifest: ContextManifest,
    {
      bases,
      output,
      runSteps,
    }: { bases: Map<number, string>; output: (text: string) => void; runSteps: RunSteps },
  ): Promise<string> {
    const slices = new TimeSlices(this.#parts, 'build checkpoints');
    for (let text = whole; ; ) {
      const next = await slices.run(nextCheckpoint(text, { bases, manifest, target }));
      if (!next) return text;
      const key = digestOf(JSON.stringify([next.key, args, platform]));
      const known = this.#checkpoints.get(key);
      if (known) output(`--> Using cache for lines ${next.lines.join(' to ')} of the Dockerfile\n`);
      const id = known ?? (await runSteps(next.text, { labels: {}, target: '' }));
      this.#checkpoints.set(key, id);
      bases.set(next.lines[0], id);
      text = next.resume(id);
    }
  }
}

import type { Stats } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../common/async/clock.ts';
import { Mutex } from '../../../common/async/semaphore.ts';
import { TimeSlices } from '../../../common/async/time-slices.ts';
import { invalid, isSwarmError } from '../../../common/base/errors.ts';
import { type ContextManifest, digestOf } from '../../../common/docker/build/context-manifest.ts';
import type { BuildInputs, CachedContext } from '../../../common/docker/build/inputs.ts';
import { withArgumentKeys } from '../../../common/docker/dockerfile/argument-keys.ts';
import { parseDockerfile } from '../../../common/docker/dockerfile/parser.ts';
import { withPortableSecretMounts } from '../../../common/docker/dockerfile/secret-mounts.ts';
import { splitReference } from '../../../common/docker/images/reference.ts';
import { ToolVersion } from '../../../common/formats/tool-version.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { explainDiskFull, isDiskFull } from '../../runtime/image/store/disk-full.ts';
import type { Platform } from '../../runtime/image/store/types.ts';
import { hasHeadroom, withHeadroom } from '../disk/headroom.ts';
import type { Reclaimer } from '../disk/reclaimer.ts';
import { diskUsage } from '../disk/usage.ts';
import type { EventBus } from '../events.ts';
import { causesOf } from '../failure-reason.ts';
import type { CollectedCache } from '../image/gc/collector.ts';
import type { BuildCache, BuilderApi, BuildOptions, BuiltImage, ImagesApi } from '../types.ts';
import { parentStages, withImageIds } from './base-images.ts';
import { type BaseInit, BaseProvider } from './base-provider.ts';
import { unpackContext } from './build-context.ts';
import { checkBuildLimits } from './build-limits.ts';
import { buildArguments, type StepSources } from './buildah/arguments.ts';
import { Buildah } from './buildah/buildah.ts';
import { StepCache } from './buildah/step-cache.ts';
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
  readonly reclaimer: Pick<Reclaimer, 'reclaim' | 'retryingWorkload'>;
  readonly onBuildEnd: () => void;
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
export class Builder implements BuilderApi, CollectedCache {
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
  readonly #steps: StepCache;
  readonly #queue = new Mutex();
  /** Guards the caches. A build releases it between attempts, so that they can be evicted. */
  readonly #lock = new Mutex();
  #isBuilding = false;
  /** Set while an expiry waits for the running build. */
  #isExpiring = false;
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
    this.#steps = new StepCache({ ...components, buildah }, { root: storage, runRoot: runDir });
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
      throw explainDiskFull('the build context', error);
    });
  }

  /** Takes the lock once the context is here, so that a slow client delays no other. */
  async build(
    context: AsyncIterable<Buffer>,
    options: BuildOptions,
    { inputs = NO_INPUTS, ...init }: Parameters<BuilderApi['build']>[2],
  ): Promise<BuiltImage> {
    checkBuildLimits(options);
    const { events, images, onBuildEnd, reclaimer } = this.#parts;
    const names = options.tags.map(nameOf);
    await reclaimer.reclaim(hasHeadroom);
    const tmpDir = await mkdtemp(join(this.#init.dir, 'build-')).catch((error: unknown) =>
      Promise.reject(explainDiskFull('the build', error)),
    );
    try {
      const version = new ToolVersion(await this.#buildah.run(['--version'], { ...init, tmpDir }));
      const text = withPortableSecretMounts(
        inputs.Context?.Dockerfile ??
          (await unpackContext(
            withHeadroom(reclaimer, context),
            join(tmpDir, 'context'),
            options.dockerfile,
          )),
      );
      const dockerfile = parseDockerfile(text);
      if (dockerfile.instructions.length === 0)
        throw invalid(`${options.dockerfile}: file with no instructions`);
      checkDockerfile(version, dockerfile, { ...options, text });
      const received = { ...init, dockerfile, inputs, text, tmpDir, version };
      return await this.#queue.run(async () => {
        const id = await reclaimer.retryingWorkload(() => this.#attempt(options, received));
        events.emit('image', 'create', id, { name: id });
        for (const name of names) await images.tag(id, name, '', inputs.Stack ? 'deploy' : 'user');
        return { id, names };
      });
    } catch (error) {
      // After a conflict, the client completes its context and builds again.
      if (!isSwarmError(error, 'SWM_CONFLICT'))
        for (const cached of contextsOf(inputs)) this.#contexts.release(cached);
      throw error instanceof FailedStep ? error : explainDiskFull('the build', error);
    } finally {
      this.#trimLater();
      await removePath(tmpDir);
      onBuildEnd();
    }
  }

  prune(): Promise<number> {
    return this.#lock.run(async () => {
      const { bytes } = await this.cache();
      this.#forgetImages();
      await this.#contexts.prune();
      await this.#steps.clear();
      return Math.max(bytes - (await this.cache()).bytes, 0);
    });
  }

  async cache(): Promise<BuildCache> {
    const contexts = join(this.#init.dir, CONTEXTS);
    const found = await this.#stat();
    const times = { createdAt: found?.birthtimeMs ?? 0, usedAt: found?.mtimeMs ?? 0 };
    return { bytes: (await diskUsage(this.#storage)) + (await diskUsage(contexts)), ...times };
  }

  /** Runs after the current build, and does not wait for that. */
  async expire(maxAgeMs: number): Promise<void> {
    if (this.#isExpiring) return;
    this.#isExpiring = true;
    const expired = this.#lock
      .run(() => this.#expire(this.#parts.clock.now() - maxAgeMs))
      .catch((err: unknown) => this.#parts.logger.warn({ err }, 'cannot trim the build cache'));
    if (!this.#isBuilding) await expired;
  }

  async #expire(usedSince: number): Promise<void> {
    this.#isExpiring = false;
    const stats = await this.#stat();
    if (!stats) return;
    if (stats.mtimeMs < usedSince) {
      await this.#contexts.evict(Infinity);
      await this.#steps.clear();
      return this.#forgetImages();
    }
    await this.#contexts.expire(usedSince);
    if (await this.#steps.expire(usedSince)) await this.#forgetRemoved();
  }

  async evict(isEnough: () => Promise<boolean>): Promise<boolean> {
    if (this.#isBuilding) return false;
    const stages = [
      () => this.#contexts.evict(0),
      () => this.#steps.removeSuperseded(),
      () => this.#contexts.evict(Infinity),
      () => this.#steps.clear(),
    ];
    return this.#lock.run(async () => {
      let hasRemoved = false;
      for (const stage of stages) if (!(await isEnough()) && (await stage())) hasRemoved = true;
      await this.#forgetRemoved();
      return hasRemoved;
    });
  }

  /** Its time is that of the last build. */
  #stat(): Promise<Stats | undefined> {
    return stat(this.#storage).catch(() =>
      stat(join(this.#init.dir, CONTEXTS)).catch(() => undefined),
    );
  }

  async #forgetRemoved(): Promise<void> {
    this.#bases.forget();
    const ids = await this.#steps.ids();
    for (const [key, id] of this.#checkpoints) if (!ids.has(id)) this.#checkpoints.delete(key);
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

  async #attempt(options: BuildOptions, init: Received): Promise<string> {
    const { inputs, progress, signal, tmpDir } = init;
    signal?.throwIfAborted();
    this.#isBuilding = true;
    try {
      return await this.#lock.run(() => this.#buildAndCleanUp(options, init));
    } catch (error) {
      if (!causesOf(error).some(isDiskFull)) throw error;
      progress({ stream: 'The disk is full: looking for unused images and caches to remove\n' });
      for (const context of contextsOf(inputs)) this.#contexts.protect(context);
      for (const name of await readdir(tmpDir))
        if (name !== 'context') await removePath(join(tmpDir, name));
      throw error;
    } finally {
      this.#isBuilding = false;
    }
  }

  async #buildAndCleanUp(options: BuildOptions, init: Received): Promise<string> {
    let builtName: string | undefined;
    try {
      if (!this.#isClean) await this.#buildah.run(['rm', '--all'], init);
      this.#isClean = true;
      const id = await this.#build(options, init);
      builtName = `${splitReference(options.tags[0] ?? '').name} ${options.dockerfile} ${options.target}`;
      return id;
    } catch (error) {
      this.#isClean = false;
      if (!(error instanceof FailedStep)) this.#forgetImages();
      throw error;
    } finally {
      await this.#secrets.remove();
      await this.#steps.endBuild(builtName);
    }
  }

  async #build(options: BuildOptions, init: Received): Promise<string> {
    const { dockerfile, inputs, progress, signal, tmpDir, version } = init;
    const { context, directories, manifest } = await this.#checkOut(init);
    const provided = await this.#bases.provide(options, init);
    const { ids, otherPlatforms, layers, withoutTriggers } = provided;
    for (const id of provided.images.keys()) this.#steps.use(id);
    // buildah prints the IDs that it gets in place of the names.
    const output = (text: string) => {
      this.#steps.useFromOutput(text);
      progress({
        stream: [...ids].reduce((named, [word, id]) => named.replaceAll(id, word), text),
      });
    };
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
      return await this.#exporter.export(await runSteps(rest), layers, {
        ...init,
        amend,
        stack: inputs.Stack,
      });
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
      this.#steps.use(id);
      bases.set(next.lines[0], id);
      text = next.resume(id);
    }
  }
}

function contextsOf({ Context, Directories }: BuildInputs): CachedContext[] {
  return [...(Context ? [Context] : []), ...Object.values(Directories)];
}

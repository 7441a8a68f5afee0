import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import type { ImageContext } from '../../../common/docker/build/inputs.ts';
import { BUILD_TAG_LENGTH, type PinnedImage } from '../../../common/docker/images/pin.ts';
import { splitReference } from '../../../common/docker/images/reference.ts';
import { LINE_COMMENTS, readTextFile } from '../../../common/formats/text-file.ts';
import { BUILD_LIMITS } from '../../../common/limits/image.ts';
import { CliError } from '../../base/cli-error.ts';
import { ignoreNotFound } from '../../client/client.ts';
import { sendBuild } from '../../images/build.ts';
import { type ProgressFlags, withProgress } from '../../images/build-progress.ts';
import {
  archivedDockerfile,
  type ContextOptions,
  pathInContext,
} from '../../images/context-files.ts';
import {
  ContextChanged,
  type ContextSnapshot,
  takeSnapshot,
  untilStable,
} from '../../images/context-snapshot.ts';
import { imagePath } from '../../images/reference.ts';
import { type Context, describeError } from '../../output/context.ts';
import { resolveImage } from '../../service/pin-image.ts';
import type { ServiceBuild } from '../convert/types.ts';

/**
 * A built image is tagged with a hash of its build's inputs. Unchanged inputs so need no build, on any
 * manager, and the image of an earlier revision keeps a tag.
 */
export interface PlannedBuild {
  readonly build: ServiceBuild;
  readonly main: ContextSnapshot;
  /** Additional contexts, by name. */
  readonly directories: ReadonlyMap<string, ContextSnapshot>;
  readonly services: ReadonlyMap<string, PlannedBuild>;
  readonly tag: string;
  /** The tag of a build on a node. Differs from `tag` for an upload. */
  readonly nodeTag: string;
  /** The image that the service has now. */
  readonly deployed: PinnedImage | undefined;
  /** Build even if an image has the tag. */
  readonly isForced: boolean;
  /** Equal for builds with the same result. It depends on the values of secrets, so it stays in this process. */
  readonly identity: string;
}

/** Builds with one identity. */
export type SameBuilds = readonly [PlannedBuild, ...PlannedBuild[]];

type Inputs = Pick<PlannedBuild, 'main' | 'directories'> & { readonly version: string };

/** The contexts that have been read, by the definition of their build. */
export type InputCache = Map<string, Inputs>;

export interface ImageBuilder {
  /** Builds once, and leaves the image where later builds can use it. Throws ContextChanged. */
  build(builds: SameBuilds): Promise<void>;
  /** Makes a built image available to the swarm. Resolves with its reference for each build. */
  publish(builds: SameBuilds): Promise<PinnedImage[]>;
}

export interface PlanOptions {
  readonly force: boolean;
  /** That of an upload. */
  readonly repository: string | undefined;
  /** Plans the build of another service. */
  readonly plan: (key: string) => Promise<PlannedBuild>;
  readonly cache: InputCache;
}

export async function planBuild(
  build: ServiceBuild,
  deployed: PinnedImage | undefined,
  { cache, force, plan, repository }: PlanOptions,
): Promise<PlannedBuild> {
  const services = new Map<string, PlannedBuild>();
  for (const { kind, name, source } of build.contexts)
    if (kind === 'service') services.set(name, await plan(source));
  const { t: _tags, ...query } = build.query;
  const { context, contexts, dockerfile, secrets } = build;
  const definition = JSON.stringify([
    context,
    contexts,
    dockerfile,
    query,
    secrets.map(({ id }) => id),
  ]);
  const inputs =
    cache.get(definition) ??
    (await untilStable(() => readInputs(build, services)).catch((error: unknown) => {
      throw new CliError(`cannot read the build context of ${build.key}: ${describeError(error)}`);
    }));
  cache.set(definition, inputs);
  const { version, ...snapshots } = inputs;
  const nodeTag = `${splitReference(build.image).name}:${version}`;
  const tag = repository ? `${repository}:${version}` : nodeTag;
  const { nocache, pull } = build.query;
  const isForced =
    force || Boolean(nocache || pull) || [...services.values()].some((one) => one.isForced);
  const identity = JSON.stringify([
    version,
    query,
    secrets.map(({ data }) => createHash('sha256').update(data).digest('hex')),
    [...services.values()].map((one) => createHash('sha256').update(one.identity).digest('hex')),
  ]);
  return { ...snapshots, build, services, tag, nodeTag, deployed, isForced, identity };
}

/** Earlier releases must get the same version, or an upgrade of the client would rebuild every image. */
async function readInputs(
  build: ServiceBuild,
  services: PlannedBuild['services'],
): Promise<Inputs> {
  const { t: _tags, nocache: _nocache, pull: _pull, ...query } = build.query;
  const options = contextOptions(build);
  const hash = createHash('sha256').update(JSON.stringify([archivedDockerfile(options), query]));
  const main = await takeSnapshot(build.context, options, hash);
  const directories = new Map<string, ContextSnapshot>();
  for (const { kind, name, source } of build.contexts) {
    hash.update(
      JSON.stringify([name, kind, kind === 'image' ? source : services.get(name)?.nodeTag]),
    );
    if (kind !== 'directory') continue;
    directories.set(
      name,
      await takeSnapshot(source, { dockerfile: false, secretFiles: build.secretFiles }, hash),
    );
  }
  // Without the values: viewers see the tag, and could test guesses against it.
  for (const { id } of build.secrets) hash.update(JSON.stringify(id));
  return { main, directories, version: hash.digest('hex').slice(0, BUILD_TAG_LENGTH) };
}

/** The additional contexts that are images. `tagOf` names the image of another build. */
export function imageContexts(
  { build, services }: PlannedBuild,
  tagOf: (planned: PlannedBuild) => string,
): Record<string, ImageContext> {
  return Object.fromEntries([
    ...build.contexts
      .filter(({ kind }) => kind === 'image')
      .map(({ name, source }) => [name, { Image: source }]),
    ...[...services].map(([name, planned]) => [name, { Image: tagOf(planned), Local: true }]),
  ]);
}

/** The deployed image, if it was built from the same inputs. */
export function upToDateImage({ deployed, nodeTag, tag }: PlannedBuild): PinnedImage | undefined {
  return [tag, nodeTag].some((one) => deployed?.image.startsWith(`${one}@`)) ? deployed : undefined;
}

export function needsBuild(planned: PlannedBuild): boolean {
  return planned.isForced || !upToDateImage(planned);
}

/** `web, worker` */
export function keysOf(builds: readonly PlannedBuild[]): string {
  return builds.map(({ build }) => build.key).join(', ');
}

/**
 * Runs the first of the `pending` builds, for all that are the same. Builds the services that are its
 * contexts first, unless they are `done`. Resolves with the images by service. Throws ContextChanged.
 */
export async function runNextBuild(
  builder: ImageBuilder,
  pending: readonly PlannedBuild[],
  done: Set<string>,
): Promise<Map<string, PinnedImage>> {
  const needed = new Set(pending);
  for (const { services } of needed) for (const other of services.values()) needed.add(other);
  const sameAs = (one: PlannedBuild, all: Iterable<PlannedBuild>): SameBuilds => [
    one,
    ...[...all].filter((other) => other !== one && other.identity === one.identity),
  ];
  const failure = (builds: SameBuilds) => (error: unknown) => {
    if (error instanceof ContextChanged) throw error;
    throw new CliError(
      `the build of ${keysOf(builds)} failed, so nothing was deployed: ${describeError(error)}`,
    );
  };
  const doneKey = ({ build, identity }: PlannedBuild) => `${build.key} ${identity}`;
  const buildOnce = async (one: PlannedBuild): Promise<void> => {
    if (done.has(doneKey(one))) return;
    for (const other of one.services.values()) await buildOnce(other);
    const builds = sameAs(one, needed);
    await builder.build(builds).catch(failure(builds));
    for (const built of builds) done.add(doneKey(built));
  };
  const builds = sameAs(pending[0] as PlannedBuild, pending);
  await buildOnce(builds[0]);
  const images = await builder.publish(builds).catch(failure(builds));
  const digestOf = ({ image }: PinnedImage) => splitReference(image).digest;
  return new Map(
    builds.map(({ build, deployed }, index) => {
      const built = images[index] as PinnedImage;
      // A change to a file that no step copies gives the same image under a new tag.
      return [build.key, deployed && digestOf(deployed) === digestOf(built) ? deployed : built];
    }),
  );
}

/** Builds on the manager that the client talks to. */
export function nodeBuilder(context: Context, stack: string, flags: ProgressFlags): ImageBuilder {
  return {
    async build(builds) {
      const [planned] = builds;
      const { build, directories, isForced, main, tag } = planned;
      const exist = async () =>
        (await Promise.all(builds.map((one) => imageId(context, one.tag)))).every(Boolean);
      if (!isForced && (await exist())) return;
      const tags = builds.flatMap((one) => [...[one.build.query['t'] ?? []].flat(), one.tag]);
      const request = {
        key: splitReference(tag).name,
        stack,
        main,
        directories,
        images: imageContexts(planned, (other) => other.tag),
        secrets: build.secrets,
        query: { ...build.query, t: [...new Set(tags.map(String))] },
      };
      await withProgress(context, { action: 'build', subject: keysOf(builds) }, flags, (sink) =>
        sendBuild(context, request, sink),
      );
    },
    async publish(builds) {
      const images: PinnedImage[] = [];
      for (const { tag } of builds)
        images.push(await resolveImage(context, tag, (await imageId(context, tag)) ?? tag));
      return images;
    },
  };
}

async function imageId(context: Context, image: string): Promise<string | undefined> {
  const path = imagePath(image, 'json');
  return (await context.api.get<{ Id: string }>(path).catch(ignoreNotFound))?.Id;
}

function contextOptions({ context, dockerfile, secretFiles }: ServiceBuild): ContextOptions {
  if ('text' in dockerfile) return { dockerfile, secretFiles };
  const { path } = dockerfile;
  // As with Compose, a Dockerfile's own ignore file replaces the context's.
  const ignoreFile = [`${path}.dockerignore`].find(existsSync);
  const source = pathInContext(context, path) ?? {
    text: readTextFile(path, BUILD_LIMITS.dockerfile, LINE_COMMENTS),
  };
  return { dockerfile: source, ignoreFile, secretFiles };
}

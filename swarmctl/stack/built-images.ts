import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import type { ImageContext } from '../../common/build/build-inputs.ts';
import type { PinnedImage } from '../../common/docker/image-pin.ts';
import { splitReference } from '../../common/docker/image-reference.ts';
import { BUILD_LIMITS } from '../../common/limits/image.ts';
import { LINE_COMMENTS, readTextFile } from '../../common/text-file.ts';
import { CliError } from '../cli-error.ts';
import { ignoreNotFound } from '../client.ts';
import { type Context, describeError, print } from '../context.ts';
import { sendBuild } from '../images/build.ts';
import { archivedDockerfile, type ContextOptions, pathInContext } from '../images/context-files.ts';
import {
  ContextChanged,
  type ContextSnapshot,
  takeSnapshot,
  untilStable,
} from '../images/context-snapshot.ts';
import { imagePath } from '../images/reference.ts';
import { progressTarget } from '../output/json-progress.ts';
import { resolveImage } from '../service/pin-image.ts';
import type { ServiceBuild } from './convert/types.ts';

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
}

export interface ImageBuilder {
  /** Leaves the image where later builds can use it. Throws ContextChanged. */
  build(planned: PlannedBuild): Promise<void>;
  /** Makes a built image available to the swarm. */
  publish(planned: PlannedBuild): Promise<PinnedImage>;
}

export interface PlanOptions {
  readonly force: boolean;
  /** That of an upload. */
  readonly repository: string | undefined;
  /** Plans the build of another service. */
  readonly plan: (key: string) => Promise<PlannedBuild>;
}

const TAG_LENGTH = 12;

export async function planBuild(
  build: ServiceBuild,
  deployed: PinnedImage | undefined,
  { force, plan, repository }: PlanOptions,
): Promise<PlannedBuild> {
  const services = new Map<string, PlannedBuild>();
  for (const { kind, name, source } of build.contexts)
    if (kind === 'service') services.set(name, await plan(source));
  const { version, ...snapshots } = await untilStable(() => readInputs(build, services)).catch(
    (error: unknown) => {
      throw new CliError(`cannot read the build context of ${build.key}: ${describeError(error)}`);
    },
  );
  const nodeTag = `${splitReference(build.image).name}:${version}`;
  const tag = repository ? `${repository}:${version}` : nodeTag;
  const { nocache, pull } = build.query;
  const isForced =
    force || Boolean(nocache || pull) || [...services.values()].some((one) => one.isForced);
  return { ...snapshots, build, services, tag, nodeTag, deployed, isForced };
}

/** Earlier releases must get the same version, or an upgrade of the client would rebuild every image. */
async function readInputs(build: ServiceBuild, services: PlannedBuild['services']) {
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
  return { main, directories, version: hash.digest('hex').slice(0, TAG_LENGTH) };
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

/** Builds the services that are its contexts first, unless they are `done`. Throws ContextChanged. */
export async function runBuild(
  builder: ImageBuilder,
  planned: PlannedBuild,
  done: Set<string>,
): Promise<PinnedImage> {
  const failure =
    ({ build }: PlannedBuild) =>
    (error: unknown) => {
      if (error instanceof ContextChanged) throw error;
      throw new CliError(
        `the build of ${build.key} failed, so nothing was deployed: ${describeError(error)}`,
      );
    };
  const buildOnce = async (one: PlannedBuild): Promise<void> => {
    if (done.has(one.nodeTag)) return;
    for (const other of one.services.values()) await buildOnce(other);
    await builder.build(one).catch(failure(one));
    done.add(one.nodeTag);
  };
  await buildOnce(planned);
  const built = await builder.publish(planned).catch(failure(planned));
  const { deployed } = planned;
  // A change to a file that no step copies gives the same image under a new tag.
  const digestOf = ({ image }: PinnedImage) => splitReference(image).digest;
  return deployed && digestOf(deployed) === digestOf(built) ? deployed : built;
}

/** Builds on the manager that the client talks to. */
export function nodeBuilder(
  context: Context,
  { quiet }: { readonly quiet?: boolean },
): ImageBuilder {
  return {
    async build(planned) {
      const { build, directories, isForced, main, tag } = planned;
      if (!isForced && (await imageId(context, tag))) return;
      if (!quiet) print(context, `Building ${build.key}`);
      const query = { ...build.query, t: [...[build.query['t'] ?? []].flat().map(String), tag] };
      const images = imageContexts(planned, (other) => other.tag);
      const request = {
        key: splitReference(tag).name,
        main,
        directories,
        images,
        secrets: build.secrets,
        query,
      };
      await sendBuild(context, request, quiet ? undefined : progressTarget(context));
    },
    publish: async ({ tag }) => resolveImage(context, tag, (await imageId(context, tag)) ?? tag),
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

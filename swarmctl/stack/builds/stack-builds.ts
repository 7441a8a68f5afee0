import { groupBy } from '../../../common/base/group-by.ts';
import type { PinnedImage } from '../../../common/docker/images/pin.ts';
import { uploadRepository } from '../../../common/docker/images/uploaded-images.ts';
import { CliError } from '../../base/cli-error.ts';
import type { Project } from '../../compose/project.ts';
import type { ProgressFlags } from '../../images/build-progress.ts';
import { untilStable } from '../../images/context-snapshot.ts';
import type { BuilderName } from '../../images/local-builder.ts';
import { type Context, print } from '../../output/context.ts';
import type { ServiceBuild } from '../convert/types.ts';
import {
  type InputCache,
  keysOf,
  needsBuild,
  nodeBuilder,
  type PlannedBuild,
  planBuild,
  runNextBuild,
  upToDateImage,
} from './built-images.ts';
import { clientBuilder, isAdmin } from './client-builds.ts';
import { ImageLease } from './image-lease.ts';

export interface BuildFlags extends ProgressFlags {
  /** True rebuilds images whose inputs are unchanged; false builds nothing. */
  readonly build?: boolean;
  readonly builder?: BuilderName;
  readonly dryRun?: boolean;
  /** For a caller that releases it. By default, the images are leased while this process runs. */
  readonly lease?: ImageLease;
}

export interface StackBuilds {
  /** By service key. A pending build has a tag without a digest. */
  readonly images: ReadonlyMap<string, PinnedImage>;
  /** Runs the pending builds and updates `images`; absent if there are none. A dry run only checks. */
  readonly run?: () => Promise<void>;
}

/** `deployed` has the key of each service to deploy, with its current image. */
export async function planStackBuilds(
  context: Context,
  { project, builds }: { readonly project: Project; readonly builds: readonly ServiceBuild[] },
  deployed: ReadonlyMap<string, PinnedImage | undefined>,
  flags: BuildFlags,
): Promise<StackBuilds> {
  if (flags.build === false) return { images: keptImages(project, deployed) };
  const images = new Map<string, PinnedImage>();
  const selected = builds.filter(({ key }) => deployed.has(key));
  if (selected.length === 0) return { images };
  const asAdmin = await isAdmin(context);
  const uploads = !asAdmin || flags.builder !== undefined;
  const repository = uploads ? uploadRepository(project.name) : undefined;
  // The hash in an upload's tag is a deployer's claim, which an admin's deploy does not rely on.
  const force = flags.build || (asAdmin && uploads);
  const plans = new Map<string, PlannedBuild>();
  const cache: InputCache = new Map();
  const plan = async (key: string): Promise<PlannedBuild> => {
    const build = builds.find((one) => one.key === key) as ServiceBuild;
    const planned =
      plans.get(key) ??
      (await planBuild(build, deployed.get(key), { cache, force, plan, repository }));
    plans.set(key, planned);
    return planned;
  };
  const pending: PlannedBuild[] = [];
  for (const build of selected) {
    const planned = await plan(build.key);
    // The policy must judge a forced build as a change of image.
    const current = uploads && planned.isForced ? undefined : upToDateImage(planned);
    images.set(
      build.key,
      current ?? { image: planned.tag, platforms: planned.deployed?.platforms },
    );
    if (needsBuild(planned)) pending.push(planned);
  }
  if (pending.length === 0) return { images };

  const run = async (): Promise<void> => {
    const builder = uploads
      ? await clientBuilder(context, project.name, flags)
      : nodeBuilder(context, project.name, flags);
    const keys = new Set(pending.map(({ build }) => build.key));
    for (const key of keys) {
      if (uploads && project.services[key]?.build?.tags?.length)
        context.err.write(
          `WARNING: build.tags of ${key} is ignored: an uploaded image has no tags\n`,
        );
    }
    if (flags.dryRun) {
      for (const builds of groupBy(pending, ({ identity }) => identity).values()) {
        const tags = new Set(builds.map(({ tag }) => tag));
        print(context, `Would build ${keysOf(builds)} as ${[...tags].join(', ')}`);
      }
      return;
    }
    const { lease = new ImageLease(context.api, project.name) } = flags;
    const done = new Set<string>();
    while (keys.size > 0) {
      const built = await untilStable(async (isRetry) => {
        // A tag must stand for the files that were built.
        if (isRetry) for (const stale of [plans, cache]) stale.clear();
        const remaining: PlannedBuild[] = [];
        for (const key of keys) remaining.push(await plan(key));
        await lease.add([...plans.values()].map(({ tag }) => tag));
        return runNextBuild(builder, remaining, done);
      });
      await lease.add([...built.values()].map(({ image }) => image));
      for (const [key, image] of built) {
        images.set(key, image);
        keys.delete(key);
      }
    }
  };
  return { images, run };
}

/** With --no-build, a service without `image` keeps its own: the default name would mean Docker Hub. */
function keptImages(
  { services }: Project,
  deployed: ReadonlyMap<string, PinnedImage | undefined>,
): Map<string, PinnedImage> {
  const images = new Map<string, PinnedImage>();
  for (const [key, current] of deployed) {
    if (!services[key]?.build || services[key].image) continue;
    if (!current) {
      throw new CliError(
        `service ${key} has no image to deploy: set its "image" to one in a registry, or omit --no-build`,
      );
    }
    images.set(key, current);
  }
  return images;
}

import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import type { PinnedImage } from '../../common/docker/image-pin.ts';
import { splitReference } from '../../common/docker/image-reference.ts';
import { BUILD_LIMITS } from '../../common/limits/image.ts';
import { LINE_COMMENTS, readTextFile } from '../../common/text-file.ts';
import { CliError } from '../cli-error.ts';
import { ignoreNotFound } from '../client.ts';
import { type Context, describeError, print } from '../context.ts';
import { type BuildContext, packContext, pathInContext, sendBuild } from '../images/build.ts';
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
  readonly tag: string;
  /** The tag of a build on a node. Differs from `tag` for an upload. */
  readonly nodeTag: string;
  /** The image that the service has now. */
  readonly deployed: PinnedImage | undefined;
  /** Build even if an image has the tag. */
  readonly isForced: boolean;
}

export type ImageBuilder = (planned: PlannedBuild) => Promise<PinnedImage>;

const TAG_LENGTH = 12;

/** `repository` is that of an upload. */
export async function planBuild(
  build: ServiceBuild,
  deployed: PinnedImage | undefined,
  { force, repository }: { readonly force: boolean; readonly repository: string | undefined },
): Promise<PlannedBuild> {
  const { t: _tags, nocache, pull, ...inputs } = build.query;
  const hash = createHash('sha256');
  try {
    const { dockerfile, tar } = contextOf(build, new Date(0));
    hash.update(JSON.stringify([dockerfile, inputs]));
    for await (const chunk of tar) hash.update(chunk);
  } catch (error) {
    throw new CliError(`cannot read the build context of ${build.key}: ${describeError(error)}`);
  }
  const version = hash.digest('hex').slice(0, TAG_LENGTH);
  const nodeTag = `${splitReference(build.image).name}:${version}`;
  const tag = repository ? `${repository}:${version}` : nodeTag;
  return { build, tag, nodeTag, deployed, isForced: force || Boolean(nocache || pull) };
}

/** The deployed image, if it was built from the same inputs. */
export function upToDateImage({ deployed, nodeTag, tag }: PlannedBuild): PinnedImage | undefined {
  return [tag, nodeTag].some((one) => deployed?.image.startsWith(`${one}@`)) ? deployed : undefined;
}

export function needsBuild(planned: PlannedBuild): boolean {
  return planned.isForced || !upToDateImage(planned);
}

export async function runBuild(builder: ImageBuilder, planned: PlannedBuild): Promise<PinnedImage> {
  const { build, deployed } = planned;
  const built = await builder(planned).catch((error: unknown) => {
    const cause = describeError(error);
    throw new CliError(`the build of ${build.key} failed, so nothing was deployed: ${cause}`);
  });
  // A change to a file that no step copies gives the same image under a new tag.
  const digestOf = ({ image }: PinnedImage) => splitReference(image).digest;
  return deployed && digestOf(deployed) === digestOf(built) ? deployed : built;
}

/** Builds on the manager that the client talks to. */
export function nodeBuilder(
  context: Context,
  { quiet }: { readonly quiet?: boolean },
): ImageBuilder {
  return async ({ build, isForced, tag }) => {
    if (isForced || !(await imageId(context, tag))) {
      if (!quiet) print(context, `Building ${build.key}`);
      const query = { ...build.query, t: [...[build.query['t'] ?? []].flat().map(String), tag] };
      await sendBuild(
        context,
        contextOf(build),
        query,
        quiet ? undefined : progressTarget(context),
      );
    }
    return resolveImage(context, tag, (await imageId(context, tag)) ?? tag);
  };
}

async function imageId(context: Context, image: string): Promise<string | undefined> {
  const path = imagePath(image, 'json');
  return (await context.api.get<{ Id: string }>(path).catch(ignoreNotFound))?.Id;
}

export function contextOf({ context, dockerfile }: ServiceBuild, mtime?: Date): BuildContext {
  if ('text' in dockerfile) return packContext(context, { dockerfile, mtime });
  const { path } = dockerfile;
  // As with Compose, a Dockerfile's own ignore file replaces the context's.
  const ignoreFile = [`${path}.dockerignore`].find(existsSync);
  const source = pathInContext(context, path) ?? {
    text: readTextFile(path, BUILD_LIMITS.dockerfile, LINE_COMMENTS),
  };
  return packContext(context, { dockerfile: source, ignoreFile, mtime });
}

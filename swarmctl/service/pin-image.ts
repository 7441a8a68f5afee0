import type { DistributionInspect } from '../../common/docker/api-distribution.ts';
import type { Placement, ServiceSpec } from '../../common/docker/api-service-spec.ts';
import { canonicalName, splitReference } from '../../common/docker/image-reference.ts';
import { errorMessage } from '../../common/errors.ts';
import { CliError } from '../cli-error.ts';
import { isNotFound } from '../client.ts';
import type { Context } from '../context.ts';
import { parseImage } from '../images/reference.ts';
import { registryAuth } from '../images/registry-auth.ts';

/** An image reference with its digest, and the platforms that it runs on. */
export interface PinnedImage {
  readonly image: string;
  readonly platforms: Placement['Platforms'];
}

/** What is known about a tag. */
export interface Lookup {
  readonly found?: PinnedImage;
  /** Why the registry did not resolve it. `found` is then a digest that nodes have. */
  readonly error?: string | undefined;
  /** The registry says that the tag does not exist, and no node has it. */
  readonly isMissing?: boolean;
}

/** Pins the image to its digest, so that all tasks run the same image and only where it can run. */
export async function pinImage(
  context: Context,
  spec: ServiceSpec,
  resolve: boolean,
  deployed?: ServiceSpec,
): Promise<ServiceSpec> {
  const image = spec.TaskTemplate.ContainerSpec?.Image;
  if (image === undefined || !resolve || image.includes('@')) return spec;
  const { pinned, warning } = chooseImage(image, await lookUpImage(context, image), {
    current: ifSameTag(imageOf(deployed), image),
    skipFlag: '--no-resolve-image',
  });
  if (warning) context.err.write(`WARNING: ${warning}\n`);
  return pinned ? withImage(spec, pinned) : spec;
}

/** Asks the registry and, if that fails, the nodes. */
export async function lookUpImage(context: Context, image: string): Promise<Lookup> {
  const path = `/distribution/${image}/json`;
  try {
    const headers = { 'X-Registry-Auth': await registryAuth(image, context) };
    const answer = await context.api.get<DistributionInspect>(path, {}, headers);
    return { found: pinnedAs(image, answer), error: answer.RegistryError };
  } catch (cause) {
    const error = errorMessage(cause);
    try {
      const cluster = await context.api.ofCluster();
      const found = pinnedAs(image, await cluster.get<DistributionInspect>(path, { local: 1 }));
      return { found, error };
    } catch (onNodes) {
      // A denial is a 404 too, but the nodes may pull with the service's stored login.
      const isUnknown = isNotFound(cause) && error.includes('manifest unknown');
      return { error, isMissing: isUnknown && isNotFound(onNodes) };
    }
  }
}

/** `current` is what the service has under the same tag. Throws CliError for a missing tag. */
export function chooseImage(
  image: string,
  { found, error, isMissing }: Lookup,
  { current, skipFlag }: { readonly current: PinnedImage | undefined; readonly skipFlag: string },
): { readonly pinned: PinnedImage | undefined; readonly warning?: string } {
  // Neither another spelling of the same image nor a registry outage may restart tasks.
  if (found && error === undefined) {
    return { pinned: current && digestOf(current) === digestOf(found) ? current : found };
  }
  if (current && digestOf(current)) {
    return {
      pinned: current,
      warning: `cannot check the registry for a newer ${image}, so its digest stays (${error})`,
    };
  }
  if (isMissing) {
    throw new CliError(
      `image ${image} does not exist in its registry, and no reachable node has it (${error}). Correct the name or push the image; ${skipFlag} skips this check`,
    );
  }
  const effect =
    found && !current
      ? 'using the digest that nodes have'
      : 'each node will use the image it has or can pull';
  return {
    pinned: current ?? found,
    warning: `image ${image} could not be accessed on a registry to record its digest: ${effect} (${error})`,
  };
}

/** Pins the node's own image `id` under the name `image`. No registry is asked. */
export async function resolveImage(
  context: Context,
  image: string,
  id: string,
): Promise<PinnedImage> {
  return pinnedAs(image, await context.api.get<DistributionInspect>(`/distribution/${id}/json`));
}

function pinnedAs(image: string, { Descriptor, Platforms }: DistributionInspect): PinnedImage {
  return {
    image: `${withTag(image)}@${Descriptor.digest}`,
    platforms: (Platforms ?? [])
      .filter(({ architecture }) => architecture !== 'unknown')
      .map(({ architecture, os }) => ({ Architecture: architecture, OS: os })),
  };
}

export function ifSameTag(
  deployed: PinnedImage | undefined,
  image: string,
): PinnedImage | undefined {
  return deployed && imageName(deployed.image) === imageName(image) ? deployed : undefined;
}

export function withImage(spec: ServiceSpec, { image, platforms }: PinnedImage): ServiceSpec {
  const { ContainerSpec, Placement } = spec.TaskTemplate;
  return {
    ...spec,
    TaskTemplate: {
      ...spec.TaskTemplate,
      ContainerSpec: { ...ContainerSpec, Image: image },
      ...(platforms ? { Placement: { ...Placement, Platforms: platforms } } : {}),
    },
  };
}

export function withTag(image: string): string {
  return /:[\w.-]+$/.test(image) ? image : `${image}:latest`;
}

/** With --with-registry-auth the login goes into the spec, for the nodes to pull with. */
export async function authHeaders(
  context: Context,
  spec: ServiceSpec,
  flags: { readonly withRegistryAuth?: boolean },
): Promise<Record<string, string>> {
  const image = spec.TaskTemplate.ContainerSpec?.Image;
  if (!flags.withRegistryAuth || !image) return {};
  return { 'X-Registry-Auth': await registryAuth(image, context) };
}

export function imageOf(spec: ServiceSpec | undefined): PinnedImage | undefined {
  const { ContainerSpec, Placement } = spec?.TaskTemplate ?? {};
  const platforms = Placement?.Platforms?.length ? Placement.Platforms : undefined;
  return ContainerSpec && { image: ContainerSpec.Image, platforms };
}

/** One spelling for `nginx`, `docker.io/library/nginx:latest` and `nginx:latest@sha256:…`. */
export function imageName(image: string): string {
  const { tag = 'latest', ...repository } = parseImage(image);
  return canonicalName({ ...repository, tag, digest: undefined });
}

const digestOf = ({ image }: PinnedImage): string | undefined => splitReference(image).digest;

import type { Placement, ServiceSpec } from '../../common/docker/api-service-spec.ts';
import { errorMessage } from '../../common/errors.ts';
import type { Context } from '../context.ts';
import { registryAuth } from '../images/registry-auth.ts';

interface Distribution {
  readonly Descriptor: { readonly digest: string };
  readonly Platforms?: readonly { readonly architecture: string; readonly os: string }[] | null;
}

/** An image reference with its digest, and the platforms that it runs on. */
export interface PinnedImage {
  readonly image: string;
  readonly platforms: Placement['Platforms'];
}

/**
 * Asks the registry for the image's digest, so that all tasks run the same image and only where it
 * can run. A registry that does not answer is a warning: the nodes may have the image.
 */
export async function pinImage(
  context: Context,
  spec: ServiceSpec,
  resolve: boolean,
): Promise<ServiceSpec> {
  const image = spec.TaskTemplate.ContainerSpec?.Image;
  if (image === undefined || !resolve || image.includes('@')) return spec;
  try {
    return withImage(spec, await resolveImage(context, image));
  } catch (error) {
    warnOfUnresolved(context, image, error);
    return spec;
  }
}

/** With `id`, the node's own image is pinned under the name `image`, and no registry is asked. */
export async function resolveImage(
  context: Context,
  image: string,
  id?: string,
): Promise<PinnedImage> {
  const headers: Record<string, string> = id
    ? {}
    : { 'X-Registry-Auth': await registryAuth(image, context) };
  const path = `/distribution/${id ?? image}/json`;
  const { Descriptor, Platforms } = await context.api.get<Distribution>(path, {}, headers);
  return {
    image: `${withTag(image)}@${Descriptor.digest}`,
    platforms: (Platforms ?? [])
      .filter(({ architecture }) => architecture !== 'unknown')
      .map(({ architecture, os }) => ({ Architecture: architecture, OS: os })),
  };
}

export function warnOfUnresolved(context: Context, image: string, error: unknown): void {
  context.err.write(
    `WARNING: image ${image} could not be accessed on a registry to record its digest: ` +
      `each node will use the image it has or can pull (${errorMessage(error)})\n`,
  );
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

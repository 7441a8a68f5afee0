import type { DistributionInspect } from '../../common/api/docker/distribution.ts';
import type { ServiceSpec } from '../../common/api/docker/service-spec.ts';
import {
  choosePin,
  ifSameTag,
  imageOf,
  type Lookup,
  lookUpTag,
  type Pin,
  type PinnedImage,
  pinnedAs,
  taggedName,
  withImage,
} from '../../common/docker/images/pin.ts';
import { CliError } from '../base/cli-error.ts';
import { isNotFound } from '../client/client.ts';
import { parseImage } from '../images/reference.ts';
import { registryAuth } from '../images/registry-auth.ts';
import type { Context } from '../output/context.ts';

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

export function lookUpImage(context: Context, image: string): Promise<Lookup> {
  return lookUpTag(image, {
    registry: async (path) =>
      context.api.get(path, {}, { 'X-Registry-Auth': await registryAuth(image, context) }),
    nodes: async (path) => (await context.api.ofCluster()).get(path, { local: 1 }),
    isNotFound,
  });
}

/** Throws CliError for a missing tag. */
export function chooseImage(
  image: string,
  lookup: Lookup,
  { current, skipFlag }: { readonly current: PinnedImage | undefined; readonly skipFlag: string },
): Pin {
  const pin = choosePin(image, lookup, current);
  if (pin.refusal) throw new CliError(`${pin.refusal}; ${skipFlag} skips this check`);
  return pin;
}

/** Pins the node's own image `id` under the name `image`. No registry is asked. */
export async function resolveImage(
  context: Context,
  image: string,
  id: string,
): Promise<PinnedImage> {
  return pinnedAs(image, await context.api.get<DistributionInspect>(`/distribution/${id}/json`));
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

/** `taggedName`, which throws CliError for an invalid reference. */
export function imageName(image: string): string {
  parseImage(image);
  return taggedName(image);
}

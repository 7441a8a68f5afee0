// How the CLI and the dashboard pin a service's image to a digest.

import type { DistributionInspect } from '../../api/docker/distribution.ts';
import type { Placement, ServiceSpec } from '../../api/docker/service-spec.ts';
import { errorMessage } from '../../base/errors.ts';
import { canonicalName, splitDomain, splitReference } from './reference.ts';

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
  /** A digest that the tag may have had after that of `found`. */
  readonly newer?: string | undefined;
  /** The registry says that the tag does not exist, and no node has it. */
  readonly isMissing?: boolean;
}

export interface Pin {
  readonly pinned: PinnedImage | undefined;
  readonly warning?: string;
  /** The tag exists nowhere. */
  readonly refusal?: string;
}

interface TagSources {
  readonly registry: (path: string) => Promise<DistributionInspect>;
  readonly nodes: (path: string) => Promise<DistributionInspect>;
  readonly isNotFound: (error: unknown) => boolean;
}

/** Asks the registry and, if that fails, the nodes. */
export async function lookUpTag(
  image: string,
  { registry, nodes, isNotFound }: TagSources,
): Promise<Lookup> {
  const path = `/distribution/${image}/json`;
  try {
    const answer = await registry(path);
    return {
      found: pinnedAs(image, answer),
      error: answer.RegistryError,
      newer: answer.NewerDigest,
    };
  } catch (cause) {
    const error = errorMessage(cause);
    try {
      return { found: pinnedAs(image, await nodes(path)), error };
    } catch (onNodes) {
      const isUnknown = isNotFound(cause) && isUnknownManifest(cause);
      return { error, isMissing: isUnknown && isNotFound(onNodes) };
    }
  }
}

/** A registry's denial is a 404 too, but the nodes may pull with another login. */
export function isUnknownManifest(error: unknown): boolean {
  return errorMessage(error).includes('manifest unknown');
}

/** A deploy tags a built image with this many hex digits of the hash of its inputs. */
export const BUILD_TAG_LENGTH = 12;

/** Whether a reference has the form that a deploy gives a built image. */
export function mayBeBuilt(image: string): boolean {
  const { tag, digest } = splitReference(image);
  return digest !== undefined && tag?.length === BUILD_TAG_LENGTH && /^[0-9a-f]+$/.test(tag);
}

/** `current` is what the service has under the same tag. */
export function choosePin(
  image: string,
  { found, error, isMissing, newer }: Lookup,
  current: PinnedImage | undefined,
): Pin {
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
    return {
      pinned: undefined,
      refusal: `image ${image} does not exist in its registry, and no reachable node has it (${error}). Correct the name or push the image`,
    };
  }
  const caveat = newer ? `, which may be older than ${newer}` : '';
  const effect =
    found && !current
      ? `using the digest that nodes have, ${digestOf(found)}${caveat}`
      : 'each node will use the image it has or can pull';
  return {
    pinned: current ?? found,
    warning: `image ${image} could not be accessed on a registry to record its digest: ${effect} (${error})`,
  };
}

export function pinnedAs(
  image: string,
  { Descriptor, Platforms }: DistributionInspect,
): PinnedImage {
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
  return deployed && taggedName(deployed.image) === taggedName(image) ? deployed : undefined;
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

export function imageOf(spec: ServiceSpec | undefined): PinnedImage | undefined {
  const { ContainerSpec, Placement } = spec?.TaskTemplate ?? {};
  const platforms = Placement?.Platforms?.length ? Placement.Platforms : undefined;
  return ContainerSpec && { image: ContainerSpec.Image, platforms };
}

/** One spelling for `nginx`, `docker.io/library/nginx:latest` and `nginx:latest@sha256:…`. */
export function taggedName(image: string): string {
  const { name, tag } = splitReference(image);
  return canonicalName({ ...splitDomain(name), tag, digest: undefined });
}

const digestOf = ({ image }: PinnedImage): string | undefined => splitReference(image).digest;

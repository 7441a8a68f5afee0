import type { Container, ImageDetail, ImageSummary } from '../../../../worker/index.ts';
import { rfc3339 } from '../../http/time.ts';

/** One element of GET /images/json. What nobody asked to count is -1. */
export function imageSummary(
  image: ImageSummary,
  { containers, sharedSize = -1 }: { containers?: readonly Container[]; sharedSize?: number } = {},
) {
  return {
    Id: image.id,
    ParentId: image.parent ?? '',
    RepoTags: image.repoTags,
    RepoDigests: image.repoDigests,
    Created: seconds(image.createdAt),
    Size: image.size,
    SharedSize: sharedSize,
    Labels: image.labels,
    Containers: containers?.filter(({ imageId }) => imageId === image.id).length ?? -1,
  };
}

/** What `manifests=1` asks for. An image is here for one platform, and whole. */
export function imageManifests(image: ImageSummary, containers: readonly Container[]) {
  const { contentSize, manifest, size } = image;
  return {
    Manifests: [
      {
        ID: manifest.digest,
        Descriptor: manifest,
        Available: true,
        Size: { Content: contentSize, Total: contentSize + size },
        Kind: 'image',
        ImageData: {
          Platform: manifest.platform,
          Size: { Unpacked: size },
          Containers: containers.filter(({ imageId }) => imageId === image.id).map(({ id }) => id),
        },
      },
    ],
  };
}

/** GET /images/{name}/json. */
export function imageDetail(image: ImageDetail) {
  const { variant } = image.manifest.platform;
  return {
    Id: image.id,
    RepoTags: image.repoTags,
    RepoDigests: image.repoDigests,
    Parent: image.parent ?? '',
    Comment: image.history.at(-1)?.comment ?? '',
    Created: rfc3339(image.createdAt),
    DockerVersion: '',
    Author: image.author,
    Config: image.config,
    // Docker has left it out since 1.45. Compose 1 speaks the newest version and looks here for the
    // volumes that it takes over from a container to the next.
    ContainerConfig: image.config,
    Architecture: image.architecture,
    ...(variant ? { Variant: variant } : {}),
    Os: image.os,
    Size: image.size,
    GraphDriver: { Name: 'overlayfs', Data: null },
    RootFS: { Type: 'layers', Layers: image.layers },
    Metadata: { LastTagTime: rfc3339(lastTagged(image)) },
  };
}

function lastTagged({ taggedAt }: ImageDetail): number | undefined {
  const times = Object.values(taggedAt);
  return times.length > 0 ? Math.max(...times) : undefined;
}

/** What lists and inspect had before 1.44. */
export function legacyImageSize({ size }: ImageSummary) {
  return { VirtualSize: size };
}

/** GET /images/{name}/history, newest first. */
export function imageHistory(image: ImageDetail) {
  return [...image.history].reverse().map((step, i) => ({
    Id: i === 0 ? image.id : '<missing>',
    Created: seconds(step.created),
    CreatedBy: step.createdBy,
    Tags: i === 0 && image.repoTags.length > 0 ? image.repoTags : null,
    Size: step.size,
    Comment: step.comment,
  }));
}

function seconds(ms: number): number {
  return Math.floor(ms / 1_000);
}

import type { ServiceImage } from './service-images.ts';

/** The fields of GET /images/json that the cluster API reads; others pass through. */
export interface ImageSummary {
  readonly Id: string;
  readonly RepoTags: readonly string[] | null;
  readonly RepoDigests: readonly string[] | null;
  readonly Created: number;
  /** With `manifests=1`: a single entry, with the containers of its node. */
  readonly Manifests?: readonly {
    readonly ImageData: { readonly Containers: readonly string[] };
  }[];
}

export interface ImageInCluster {
  /** The names of the nodes that have the image. */
  readonly Nodes: readonly string[];
  /** The names of the services that need it. */
  readonly Services: readonly string[];
}

export interface NodeImages<T extends ImageSummary> {
  readonly node: string;
  readonly images: readonly T[];
}

/** Merges the copies of an image on several nodes into one entry with all its names. */
export function mergeImages<T extends ImageSummary>(
  lists: readonly NodeImages<T>[],
  needed: readonly ServiceImage[],
): (T & ImageInCluster)[] {
  const merged = new Map<string, T & Pick<ImageInCluster, 'Nodes'>>();
  for (const { node, images } of lists) {
    for (const image of images) {
      const known = merged.get(image.Id);
      merged.set(image.Id, {
        ...image,
        RepoTags: union(known?.RepoTags, image.RepoTags),
        RepoDigests: union(known?.RepoDigests, image.RepoDigests),
        ...withContainersOf(known, image),
        Nodes: [...(known?.Nodes ?? []), node],
      });
    }
  }
  const all = [...merged.values()].sort((a, b) => b.Created - a.Created);
  const known = new Set(all.flatMap(namesOf));
  return all.map((image) => {
    const names = namesOf(image);
    // The tag may have moved to another image, so it counts only if no node has the digest.
    const users = needed.filter((one) => {
      const name = one.names.find((its) => known.has(its));
      return name !== undefined && names.includes(name);
    });
    return { ...image, Services: union(users.map(({ service }) => service)) };
  });
}

function withContainersOf(
  { Manifests: [known] = [] }: Partial<ImageSummary> = {},
  { Manifests }: ImageSummary,
) {
  return Manifests
    ? {
        Manifests: Manifests.map((manifest) => {
          const Containers = union(known?.ImageData.Containers, manifest.ImageData.Containers);
          return { ...manifest, ImageData: { ...manifest.ImageData, Containers } };
        }),
      }
    : {};
}

function namesOf({ RepoTags, RepoDigests }: ImageSummary): string[] {
  return union(RepoDigests, RepoTags);
}

function union(a: readonly string[] | null = [], b: readonly string[] | null = []): string[] {
  return [...new Set([...(a ?? []), ...(b ?? [])])];
}

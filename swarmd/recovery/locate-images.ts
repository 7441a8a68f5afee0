// Which images a cluster backup holds, and which nodes supply them.

import { append } from '../../common/base/group-by.ts';
import { imageKey } from '../../common/docker/images/keys.ts';
import type { UsedImage } from '../../manager/index.ts';
import type { ImageFacts } from '../node-rpc/server/facts.ts';

export interface NodeImages {
  readonly nodeId: string;
  readonly images: readonly ImageFacts[];
}

export interface LocatedImage {
  readonly nodeId: string;
  readonly id: string;
  /** Of its manifest. */
  readonly digest: string;
  readonly reference: string;
  readonly tags: readonly string[];
}

interface Copy {
  readonly nodeId: string;
  readonly image: ImageFacts;
  readonly taggedAt: number;
}

/** `nodes` are in order of preference. `absent` are the images that none of them has. */
export function locateImages(
  used: readonly UsedImage[],
  nodes: readonly NodeImages[],
): { located: LocatedImage[]; absent: UsedImage[] } {
  const copies = indexCopies(nodes);
  // As in the cluster API, a tag means the image that got it last.
  const resolve = (reference: string) =>
    copies.get(imageKey(reference))?.toSorted((a, b) => b.taggedAt - a.taggedAt)[0]?.image.manifest;
  const located = new Map<string, LocatedImage>();
  for (const { reference } of used) {
    const digest = resolve(reference) ?? '';
    const holders = copies.get(digest) ?? [];
    const [name = '', pinned = digest] = reference.split('@');
    // Any other digest is that of an index, which only registries supply.
    if (!holders[0] || pinned !== digest || holders.some(({ image }) => image.isPulled)) continue;
    const { nodeId, image } = holders[0];
    // A spec must not move a tag, so only one that the image has on a node counts.
    const tag = resolve(name) === digest && imageKey(name).includes('/') ? [imageKey(name)] : [];
    const tags = [...new Set([...(located.get(digest)?.tags ?? []), ...tag])];
    located.set(digest, { nodeId, id: image.id, digest, reference, tags });
  }
  return {
    // A stable order lets restic deduplicate across the ends of blobs.
    located: [...located.values()].sort((a, b) => (a.digest < b.digest ? -1 : 1)),
    absent: used.filter(({ reference }) => !resolve(reference)),
  };
}

/** By `imageKey`. */
function indexCopies(nodes: readonly NodeImages[]): Map<string, Copy[]> {
  const copies = new Map<string, Copy[]>();
  for (const { nodeId, images } of nodes) {
    for (const image of images) {
      append(copies, image.manifest, { nodeId, image, taggedAt: 0 });
      for (const name of [image.id, ...image.names]) {
        const copy = { nodeId, image, taggedAt: image.taggedAt[name] ?? 0 };
        append(copies, imageKey(name), copy);
      }
    }
  }
  return copies;
}

// Decides which images leave buildah's storage, where each step of a build is an image.

export interface CachedImage {
  readonly id: string;
  /** Top layer first. */
  readonly layers: readonly { readonly id: string; readonly bytes: number }[];
  readonly usedAt: number;
  /** The latest build of some image used it. */
  readonly isCurrent: boolean;
}

export interface CacheBounds {
  readonly usedSince: number;
  /** Both count only superseded images, so that a large project keeps its cache. */
  readonly bytes: number;
  readonly images: number;
}

/**
 * Superseded before current, then least recently used first, and children before their parents. The use
 * of an image counts for the images below it. `images` are in the order of their creation.
 */
export function evictionOrder(images: readonly CachedImage[]): CachedImage[] {
  const usedAt = new Map<string | undefined, number>();
  const current = new Set<string | undefined>();
  for (const image of images) {
    for (const { id } of image.layers.slice(1)) {
      usedAt.set(id, Math.max(usedAt.get(id) ?? 0, image.usedAt));
      if (image.isCurrent) current.add(id);
    }
  }
  return images
    .map((image) => ({
      ...image,
      usedAt: Math.max(image.usedAt, usedAt.get(image.layers[0]?.id) ?? 0),
      isCurrent: image.isCurrent || current.has(image.layers[0]?.id),
    }))
    .reverse()
    .sort((a, b) => Number(a.isCurrent) - Number(b.isCurrent) || a.usedAt - b.usedAt);
}

/** A cache over a bound shrinks to half of it, so that few builds pay for a removal. */
export function expiredSteps(images: readonly CachedImage[], bounds: CacheBounds): CachedImage[] {
  const ordered = evictionOrder(images);
  const counted = new Set<string>();
  const overHalf = new Set<CachedImage>();
  let [bytes, count, share] = [0, 0, 0];
  for (const image of ordered.toReversed()) {
    for (const layer of image.layers) {
      if (!image.isCurrent && !counted.has(layer.id)) bytes += layer.bytes;
      counted.add(layer.id);
    }
    if (!image.isCurrent) count++;
    share = Math.max(bytes / bounds.bytes, count / bounds.images);
    if (share > 1 / 2) overHalf.add(image);
  }
  return ordered.filter((one) => one.usedAt < bounds.usedSince || (share > 1 && overHalf.has(one)));
}

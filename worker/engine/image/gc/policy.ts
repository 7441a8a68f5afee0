import { IMAGE_GC_LIMITS } from '../../../../common/limits/image.ts';
import type { NamedImage } from '../../../runtime/image/store/store.ts';
import { stackOf } from '../../../runtime/image/store/types.ts';
import { isTag } from '../names.ts';

export interface ImageGcPolicy {
  readonly enabled: boolean;
  /** Disk usage at which a collection starts, and below which it stops. */
  readonly highPercent: number;
  readonly lowPercent: number;
  /** Since an image was last pulled or used. */
  readonly minAgeMs: number;
  /** Since a build last used a part of its cache. */
  readonly cacheMaxAgeMs: number;
}

export interface ImageFacts {
  readonly image: Pick<NamedImage, 'names' | 'pulled'>;
  /** A container has it, running or not. */
  readonly hasContainer: boolean;
  /** In ms since the epoch; 0 if not since the daemon started. */
  readonly usedAt: number;
}

/** The images that may be collected as far as this node can tell, least recently used first. */
export function gcCandidates<T extends ImageFacts>(
  all: readonly T[],
  minAgeMs: number,
  now: number,
): T[] {
  const lastUse = ({ image, usedAt }: T) => Math.max(usedAt, image.pulled?.at ?? 0);
  return all
    .filter(
      (one) => isReplaceable(one.image) && !one.hasContainer && now - lastUse(one) >= minAgeMs,
    )
    .sort((a, b) => lastUse(a) - lastUse(b));
}

/** A pull would restore it under every name: it came from a registry, and nobody has tagged it since. */
function isReplaceable({ names, pulled }: ImageFacts['image']): boolean {
  return pulled !== undefined && names.every(({ repoDigest }) => repoDigest !== '');
}

/** A deploy built or uploaded it, here or on a peer, and no user has loaded or tagged it on this node. */
export function isDeployImage({ config, isLoaded, names, pulled }: NamedImage): boolean {
  if (!stackOf(config) || isLoaded || pulled) return false;
  return names.every((name) => !isTag(name) || name.isDeployTag);
}

/** Of the unused images of deploys, least recently used first. The last few may save a repeated deploy its build. */
export function expiredImages<T extends { readonly usedAt: number }>(
  unused: readonly T[],
  minAgeMs: number,
  now: number,
): T[] {
  const excess = unused.length - IMAGE_GC_LIMITS.spareImages.max;
  return unused.filter(({ usedAt }, index) => index < excess || now - usedAt >= minAgeMs);
}

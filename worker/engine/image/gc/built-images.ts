import type { NamedImage } from '../../../runtime/image/store/store.ts';
import { ownerOf, stackOf } from '../../../runtime/image/store/types.ts';
import { expiredImages, type ImageGcPolicy, isDeployImage } from './policy.ts';
import { imagesInUse, type RemovalComponents, removeImage } from './removal.ts';

/** Removes the images that deploys built or uploaded, and their copies, once nothing names them. */
export class BuiltImages {
  readonly #parts: RemovalComponents;
  readonly #startedAt: number;
  /** Spares a node without such images the periodic listing. */
  #mayHaveAny = true;

  constructor(components: RemovalComponents) {
    this.#parts = components;
    this.#startedAt = components.clock.now();
  }

  onArrival(): void {
    this.#mayHaveAny = true;
  }

  async expire(policy: ImageGcPolicy): Promise<void> {
    if (!this.#mayHaveAny) return;
    const unused = await this.#unused(policy.enabled);
    for (const { image } of expiredImages(unused, policy.minAgeMs, this.#parts.clock.now()))
      await removeImage(this.#parts, image.id, isDeployImage);
  }

  async evict(isEnough: () => Promise<boolean>, isEnabled: boolean): Promise<boolean> {
    let hasRemoved = false;
    for (const { image } of await this.#unused(isEnabled)) {
      if (await isEnough()) break;
      if (await removeImage(this.#parts, image.id, isDeployImage)) hasRemoved = true;
    }
    return hasRemoved;
  }

  /** Least recently used first. Uploads count against a quota, so they are collected even if not `isEnabled`. */
  async #unused(isEnabled: boolean): Promise<{ image: NamedImage; usedAt: number }[]> {
    const { imageUsage, table } = this.#parts;
    // A node outside a swarm may be about to restore one.
    if (!imageUsage.isInSwarm()) return [];
    const all = (await this.#list()).filter(({ config }) => isEnabled || ownerOf(config));
    const needed = await imageUsage.neededAmong(all).catch(() => undefined);
    if (!needed) return [];
    for (const { id } of needed) {
      imageUsage.touch(id);
      imageUsage.leases.onDeployed(id);
    }
    const inUse = imagesInUse(table);
    return all
      .filter((image) => !needed.has(image) && !inUse.has(image.id) && !imageUsage.isHeld(image))
      .map((image) => ({ image, usedAt: imageUsage.usedAt(image.id) || this.#startedAt }))
      .sort((a, b) => a.usedAt - b.usedAt);
  }

  async #list(): Promise<NamedImage[]> {
    this.#mayHaveAny = false;
    let found: NamedImage[] | undefined;
    try {
      found = (await this.#parts.runtime.images.list()).filter(({ config }) => stackOf(config));
      return found.filter(isDeployImage);
    } finally {
      if (found?.length !== 0) this.#mayHaveAny = true;
    }
  }
}

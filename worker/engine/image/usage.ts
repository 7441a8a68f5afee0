import type { Clock } from '../../../common/async/clock.ts';
import { imageKey } from '../../../common/docker/image-keys.ts';
import type { NamedImage } from '../../runtime/image/store.ts';
import type { NeededImages } from './types.ts';

/** When images were last used, and which ones the swarm needs. Kept in memory only. */
export class ImageUsage {
  needed: NeededImages = async () => [];
  readonly #clock: Clock;
  readonly #usedAt = new Map<string, number>();

  constructor(components: { clock: Clock }) {
    this.#clock = components.clock;
  }

  touch(imageId: string): void {
    this.#usedAt.set(imageId, this.#clock.now());
  }

  forget(imageId: string): void {
    this.#usedAt.delete(imageId);
  }

  usedAt(imageId: string): number {
    return this.#usedAt.get(imageId) ?? 0;
  }

  /** Whether a task or a service needs the image. Rejects when the managers cannot be asked. */
  async isNeeded({ id, manifestDescriptor, names, pulled }: NamedImage): Promise<boolean> {
    const references = [id, ...names.map(({ name }) => name), ...(pulled ? [pulled.from] : [])];
    const digests = [manifestDescriptor.digest, ...names.map(({ repoDigest }) => repoDigest)];
    const keys = new Set([...references.map(imageKey), ...digests.filter(Boolean)]);
    return (await this.needed([...keys])).length > 0;
  }
}

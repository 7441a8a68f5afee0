import { errorMessage, isSwarmError } from '../../../../common/base/errors.ts';
import { familiarName } from '../../../../common/docker/images/reference.ts';
import { parseReference } from '../../../runtime/image/store/reference.ts';
import type { NamedImage } from '../../../runtime/image/store/store.ts';
import { gcCandidates } from './policy.ts';
import { imagesInUse, type RemovalComponents, removeImage } from './removal.ts';

/** Between requests for an image that its registry no longer has. */
const QUIET_MS = 6 * 3_600_000;

/** Removes unused images that a registry still has. */
export class PulledImages {
  readonly #parts: RemovalComponents;
  /** By image ID, until when its registry is not asked again. */
  readonly #missingUntil = new Map<string, number>();

  constructor(components: RemovalComponents) {
    this.#parts = components;
  }

  /** Measures the disk after each image, since shared layers make sizes a poor estimate. */
  async evict(isEnough: () => Promise<boolean>, minAgeMs: number): Promise<boolean> {
    const { imageUsage, runtime } = this.#parts;
    const unreachable = new Set<string>();
    const isGarbage = (image: NamedImage) => this.#candidates([image], minAgeMs).length > 0;
    let hasRemoved = false;
    for (const { image } of this.#candidates(await runtime.images.list(), minAgeMs)) {
      if (await isEnough()) break;
      const isNeeded = await imageUsage.isNeeded(image).catch(() => undefined);
      if (isNeeded === undefined) break;
      if (isNeeded || !(await this.#isInRegistry(image, unreachable))) continue;
      this.#missingUntil.delete(image.id);
      if (await removeImage(this.#parts, image.id, isGarbage)) hasRemoved = true;
    }
    return hasRemoved;
  }

  #candidates(images: readonly NamedImage[], minAgeMs: number): { image: NamedImage }[] {
    const { clock, imageUsage, table } = this.#parts;
    const inUse = imagesInUse(table);
    const facts = images.map((image) => ({
      image,
      hasContainer: inUse.has(image.id),
      usedAt: imageUsage.usedAt(image.id),
    }));
    return gcCandidates(facts, minAgeMs, clock.now());
  }

  /** Registries delete images too. An image whose registry cannot confirm it is kept. */
  async #isInRegistry(image: NamedImage, unreachable: Set<string>): Promise<boolean> {
    const { clock, imageUsage, logger, runtime } = this.#parts;
    const reference = parseReference(image.pulled?.from ?? '');
    if (unreachable.has(reference.domain)) return false;
    if (clock.monotonic() < (this.#missingUntil.get(image.id) ?? 0)) return false;
    try {
      await runtime.puller.distribution(
        reference,
        imageUsage.loginOf(image.id, familiarName(reference)),
      );
      return true;
    } catch (error) {
      const isMissing = isSwarmError(error, 'SWM_NOT_FOUND');
      if (isMissing) this.#missingUntil.set(image.id, clock.monotonic() + QUIET_MS);
      else unreachable.add(reference.domain);
      const facts = { image: image.id, err: errorMessage(error) };
      logger[isMissing ? 'info' : 'debug'](facts, 'image kept: its registry does not serve it');
      return false;
    }
  }
}

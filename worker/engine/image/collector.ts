import { statfs } from 'node:fs/promises';
import type { Clock } from '../../../common/async/clock.ts';
import { Semaphore } from '../../../common/async/semaphore.ts';
import { TriggerLoop } from '../../../common/async/trigger-loop.ts';
import { errorMessage, isSwarmError } from '../../../common/base/errors.ts';
import { familiarName } from '../../../common/docker/images/reference.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { parseReference } from '../../runtime/image/store/reference.ts';
import type { NamedImage } from '../../runtime/image/store/store.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import type { DiskReserve } from '../disk/reserve.ts';
import type { EventBus } from '../events.ts';
import type { KeptLogs } from '../logs/kept/kept-logs.ts';
import { imagesOf } from '../record/record.ts';
import type { ContainerTable } from '../state/table.ts';
import { gcCandidates, type ImageGcPolicy, usedPercent } from './gc-policy.ts';
import type { ImagesApi } from './types.ts';
import type { Uploads } from './uploads.ts';
import type { ImageUsage } from './usage.ts';

const CHECK_MS = 60_000;
/** Between warnings, and between requests for an image that its registry no longer has. */
const QUIET_MS = 6 * 3_600_000;

export interface ImageCollectorComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly runtime: Runtime;
  /** Existing containers keep their images from being removed. */
  readonly table: ContainerTable;
  readonly events: EventBus;
  readonly reserve: DiskReserve;
  readonly keptLogs: Pick<KeptLogs, 'trim' | 'yieldSpace'>;
  readonly imageUsage: ImageUsage;
  readonly uploads: Uploads;
  readonly prune: ImagesApi['prune'];
}

/** Image garbage collection: removes unused images that a registry still has when the disk fills up. */
export class ImageCollector {
  readonly #parts: ImageCollectorComponents;
  readonly #dir: string;
  readonly #loop: TriggerLoop;
  readonly #runs = new Semaphore(1);
  /** By image ID, until when its registry is not asked again. */
  readonly #missingUntil = new Map<string, number>();
  #policy: ImageGcPolicy | undefined;
  #warnAfter = 0;
  #removedCount = 0;
  #isStopped = false;

  /** `dir` is on the file system of the images. */
  constructor(components: ImageCollectorComponents, init: { dir: string }) {
    this.#parts = components;
    this.#dir = init.dir;
    this.#loop = new TriggerLoop(components, {
      act: () => this.#check(),
      retryMs: CHECK_MS,
      onFailure: (error) => this.#warn(errorMessage(error)),
    });
  }

  /** Starts the periodic check, or changes its policy. */
  configure(policy: ImageGcPolicy): void {
    if (this.#policy) this.#loop.fire();
    else void this.#loop.start();
    this.#policy = policy;
  }

  /** Does not wait for a registry's answer: nothing is removed after it. */
  stop(): void {
    this.#isStopped = true;
    void this.#loop.stop();
  }

  /** After a pull hit a full disk: removes kept logs and all candidates. Resolves with whether a retry may succeed. */
  async makeRoom(): Promise<boolean> {
    const before = this.#removedCount;
    const hadLogs = await this.#parts.keptLogs.yieldSpace();
    await this.#runs.run(() => this.#collect(0)).catch((error) => this.#warn(errorMessage(error)));
    return hadLogs || this.#removedCount > before;
  }

  async #check(): Promise<void> {
    const { imageUsage, table } = this.#parts;
    for (const id of table.all().flatMap(({ record }) => imagesOf(record))) imageUsage.touch(id);
    await this.#parts.uploads.collectIfDue().catch((error) => this.#warn(errorMessage(error)));
    await this.#parts.keptLogs.trim();
    const policy = this.#policy;
    if (policy?.enabled && (await this.#used()) >= policy.highPercent) {
      await this.#runs.run(() => this.#collect(Math.min(policy.lowPercent, policy.highPercent)));
      if ((await this.#used()) >= policy.highPercent) this.#warn('no more images can be removed');
    }
    this.#loop.fireIn(CHECK_MS);
  }

  /** Measures the disk after each image, since shared layers make sizes a poor estimate. */
  async #collect(targetPercent: number): Promise<void> {
    if (!this.#policy?.enabled) return;
    const { imageUsage, runtime } = this.#parts;
    const unreachable = new Set<string>();
    for (const { image } of this.#candidates(await runtime.images.list())) {
      if (this.#isStopped || (await this.#used()) < targetPercent) return;
      if (await imageUsage.isNeeded(image)) continue;
      if (await this.#isInRegistry(image, unreachable)) await this.#remove(image);
    }
  }

  #candidates(images: readonly NamedImage[]): { image: NamedImage }[] {
    const { clock, imageUsage, table } = this.#parts;
    if (!this.#policy?.enabled || this.#isStopped) return [];
    const inUse = new Set(table.all().flatMap(({ record }) => imagesOf(record)));
    const facts = images.map((image) => ({
      image,
      hasContainer: inUse.has(image.id),
      usedAt: imageUsage.usedAt(image.id),
    }));
    return gcCandidates(facts, this.#policy.minAgeMs, clock.now());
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

  async #remove({ id }: NamedImage): Promise<void> {
    const { events, logger, prune, reserve, runtime } = this.#parts;
    await reserve.freeSpace();
    // The image may have been tagged or used while the managers and the registry were asked.
    const current = (await runtime.images.list()).filter((image) => image.id === id);
    const { deleted, reclaimed } = await prune({
      dangling: false,
      selects: (image) => image.id === id && this.#candidates(current).length > 0,
    });
    if (deleted.length === 0) return;
    this.#removedCount++;
    this.#missingUntil.delete(id);
    const name = current[0]?.pulled?.from ?? id;
    logger.info({ image: name, bytes: reclaimed }, 'image garbage collection removed an image');
    events.emit('image', 'gc', id, { name, reclaimed: `${reclaimed}` });
  }

  async #used(): Promise<number> {
    return usedPercent(await statfs(this.#dir));
  }

  #warn(reason: string): void {
    const { clock, logger } = this.#parts;
    if (clock.monotonic() < this.#warnAfter) return;
    this.#warnAfter = clock.monotonic() + QUIET_MS;
    logger.warn(
      { dir: this.#dir, reason },
      'image garbage collection cannot free enough disk space',
    );
  }
}

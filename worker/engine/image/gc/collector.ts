import { statfs } from 'node:fs/promises';
import { Mutex } from '../../../../common/async/semaphore.ts';
import { TriggerLoop } from '../../../../common/async/trigger-loop.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import type { Reclaimer } from '../../disk/reclaimer.ts';
import { usedPercent } from '../../disk/used-percent.ts';
import type { FinishedLogs } from '../../logs/finished-logs.ts';
import type { KeptLogs } from '../../logs/kept/kept-logs.ts';
import { BuiltImages } from './built-images.ts';
import type { ImageGcPolicy } from './policy.ts';
import { PulledImages } from './pulled-images.ts';
import { imagesInUse, type RemovalComponents } from './removal.ts';

const CHECK_MS = 60_000;
/** Between warnings. */
const QUIET_MS = 6 * 3_600_000;
/** Snapshots and restic's cache would be made again at once, so they yield only to an operation. */
const PERIODIC_KINDS = ['built-images', 'build-cache', 'pulled-images'] as const;

export interface ImageCollectorComponents extends RemovalComponents {
  readonly finishedLogs: Pick<FinishedLogs, 'trim'>;
  readonly keptLogs: Pick<KeptLogs, 'trim'>;
  readonly reclaimer: Reclaimer;
}

export interface CollectedCache {
  /** Applies the age and the size limits. */
  expire(maxAgeMs: number): Promise<void>;
  evict(isEnough: () => Promise<boolean>): Promise<boolean>;
}

/** Garbage collection of images and build caches: by age, count and size, and when the disk fills up. */
export class ImageCollector {
  readonly #parts: ImageCollectorComponents;
  readonly #dir: string;
  readonly #loop: TriggerLoop;
  readonly #built: BuiltImages;
  readonly #caches: CollectedCache[] = [];
  readonly #removals = new Mutex();
  #removedCount = 0;
  #policy: ImageGcPolicy | undefined;
  #warnAfter = 0;
  #isStopped = false;

  /** `dir` is on the file system of the images. */
  constructor(components: ImageCollectorComponents, init: { dir: string }) {
    this.#parts = components;
    this.#dir = init.dir;
    this.#loop = new TriggerLoop(components, {
      act: () => this.collect(),
      retryMs: CHECK_MS,
      onFailure: (error) => this.#warn(errorMessage(error)),
    });
    const prune: RemovalComponents['prune'] = (selects) =>
      this.#removals.run(() => components.prune((image) => !this.#isStopped && selects(image)));
    const pulled = new PulledImages({ ...components, prune });
    this.#built = new BuiltImages({ ...components, prune });
    this.#register('built-images', (isEnough, { enabled }) => this.#built.evict(isEnough, enabled));
    this.#register(
      'pulled-images',
      async (isEnough, { enabled, minAgeMs }) => enabled && pulled.evict(isEnough, minAgeMs),
    );
  }

  addCache(cache: CollectedCache): void {
    this.#caches.push(cache);
    this.#register(
      'build-cache',
      async (isEnough, { enabled }) => enabled && cache.evict(isEnough),
    );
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

  /** After a build, or the arrival of a deploy's image: quick deploys would outrun the timer. */
  trigger(): void {
    this.#built.onArrival();
    this.#loop.fire();
  }

  async collect(): Promise<void> {
    const { finishedLogs, imageUsage, keptLogs, reclaimer, table } = this.#parts;
    const policy = this.#policy;
    if (!policy) return;
    const warn = (error: unknown) => this.#warn(errorMessage(error));
    for (const id of imagesInUse(table)) imageUsage.touch(id);
    await finishedLogs.trim();
    await keptLogs.trim();
    for (const cache of policy.enabled ? this.#caches : [])
      await cache.expire(policy.cacheMaxAgeMs).catch(warn);
    await this.#built.expire(policy).catch(warn);
    if (policy.enabled && (await this.#used()) >= policy.highPercent) {
      const target = Math.min(policy.lowPercent, policy.highPercent);
      await reclaimer.reclaim((disk) => usedPercent(disk) < target, { kinds: PERIODIC_KINDS });
      if ((await this.#used()) >= policy.highPercent) this.#warn('no more images can be removed');
    }
    this.#loop.fireIn(CHECK_MS);
  }

  /** A concurrent eviction counts as this one's success, so that both callers retry. */
  #register(
    kind: (typeof PERIODIC_KINDS)[number],
    evict: (isEnough: () => Promise<boolean>, policy: ImageGcPolicy) => Promise<boolean>,
  ): void {
    const runs = new Mutex();
    this.#parts.reclaimer.register(kind, async (isEnough, isRequested = false) => {
      const before = this.#removedCount;
      await runs.run(async () => {
        if (!this.#policy || this.#isStopped) return;
        const policy = { ...this.#policy, enabled: this.#policy.enabled || isRequested };
        if (await evict(async () => this.#isStopped || isEnough(), policy)) this.#removedCount++;
      });
      return this.#removedCount > before;
    });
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

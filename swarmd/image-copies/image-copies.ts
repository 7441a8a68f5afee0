import { type Clock, sleep } from '../../common/async/clock.ts';
import { Semaphore } from '../../common/async/semaphore.ts';
import type { Startable } from '../../common/async/startable.ts';
import { Trigger } from '../../common/async/trigger.ts';
import { errorMessage } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { ManagerApi } from '../../manager/index.ts';
import type { SwarmNodeApi } from '../api/index.ts';
import { whileManager } from '../api/while-manager.ts';
import { type LocalOnlyImage, localOnlyImages, mayLackCopies } from './local-only-images.ts';

export interface ImageCopiesComponents {
  readonly node: SwarmNodeApi;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Has a node, this one or another, keep a copy. Rejects when it does not. */
  readonly keep: (nodeId: string, image: LocalOnlyImage, signal: AbortSignal) => Promise<void>;
}

const COPIES = 2;
/** Tasks that start together are seen together. */
const SETTLE_MS = 5_000;
/** The next manager sees to it when the one before it has not, in the time that it may take. */
const TURN_MS = 15_000;
const BYTES_PER_MS = 10_000;
/** Of the workers: two are enough, but some may not answer. */
const CANDIDATES_MAX = 5;

/**
 * While this node is a manager, it sees to it that an image which a service needs and no registry has is
 * on two nodes. Managers keep the copies: they may know every digest. Where there is only one, a worker
 * keeps the second.
 */
export class ImageCopies implements Startable {
  readonly #parts: ImageCopiesComponents;
  readonly #pulls = new Semaphore(1);
  /** References of the images that this node will look for, or looks for now. */
  readonly #expected = new Set<string>();
  #unsubscribe = () => {};

  constructor(components: ImageCopiesComponents) {
    this.#parts = components;
  }

  async start(): Promise<void> {
    const { node } = this.#parts;
    this.#unsubscribe = whileManager(node, (manager, signal) => void this.#watch(manager, signal));
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
  }

  async #watch(manager: ManagerApi, signal: AbortSignal): Promise<void> {
    const { clock, logger, node } = this.#parts;
    const changed = new Trigger();
    // Others may have been lost while this node was away.
    changed.fire();
    let hasImages = false;
    const stops = [
      manager.subscribe((commit) => mayLackCopies(commit, hasImages) && changed.fire()),
      // Somebody may prune images here.
      node.engine.onEvent(({ type, action }) => {
        if (type === 'image' && action === 'delete') changed.fire();
      }),
    ];
    try {
      for (;;) {
        await changed.wait(signal);
        await sleep(clock, SETTLE_MS, signal);
        const images = manager.readLocal(localOnlyImages);
        hasImages = images.length > 0;
        for (const image of images) void this.#expect(image, signal);
      }
    } catch (error) {
      if (!signal.aborted)
        logger.error({ err: error }, 'stopped watching for local-only images that need a copy');
    } finally {
      for (const stop of stops) stop();
    }
  }

  async #expect(
    { bytes, managers, reference }: LocalOnlyImage,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock, logger, node } = this.#parts;
    const turn = managers.indexOf(node.state().nodeId);
    if (turn < 0 || this.#expected.has(reference)) return;
    this.#expected.add(reference);
    try {
      if (turn > 0) await sleep(clock, turn * (TURN_MS + bytes / BYTES_PER_MS), signal);
      await this.#pulls.run(() => this.#keep(reference, signal));
    } catch (error) {
      if (signal.aborted) return;
      logger.warn({ image: reference, err: errorMessage(error) }, 'image not copied');
    } finally {
      this.#expected.delete(reference);
    }
  }

  /** Does nothing when there are copies enough by now, or one is here. */
  async #keep(reference: string, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const { keep, logger, node } = this.#parts;
    const known = node.manager?.readLocal(localOnlyImages);
    const image = known?.find((one) => one.reference === reference);
    if (!image) return;
    const own = node.state().nodeId;
    const workers = image.workers.slice(0, CANDIDATES_MAX);
    const users = image.users.slice(0, CANDIDATES_MAX);
    const asked = new Set([...image.managers, ...users, ...workers]);
    const holders = await node.engine.images.holders(reference, [...asked]);
    if (holders.length >= COPIES) return;
    for (const place of [own, ...workers].filter((id) => !holders.includes(id))) {
      try {
        await keep(place, image, signal);
        logger.info({ image: reference, node: place }, 'copied a local-only image');
        return;
      } catch (error) {
        signal.throwIfAborted();
        logger.warn(
          { image: reference, node: place, err: errorMessage(error) },
          'image not copied',
        );
      }
    }
  }
}

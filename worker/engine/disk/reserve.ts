import { appendFile, stat, statfs, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../common/async/clock.ts';
import type { Startable } from '../../../common/async/startable.ts';
import { TriggerLoop } from '../../../common/async/trigger-loop.ts';
import type { Random } from '../../../common/base/random.ts';
import type { Logger } from '../../../common/log/logger.ts';

const RESERVE_BYTES = 16 * 1024 * 1024;
/** Of a file system that is small as a whole. */
const RESERVE_SHARE = 1 / 40;
const SLICES = 16;
/** It is filled only where so many times its size are free: it must not be what fills a disk. */
const SPARE_FACTOR = 4;
const REFILL_MS = 60_000;

export interface DiskReserveComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/**
 * A file that takes up room, and gives it back when the disk is full. Databases write when they are opened and
 * when something is deleted from them: without this a full disk would keep a node from starting its containers
 * after a reboot, and its administrator from removing what filled it. Nothing here fails.
 */
export class DiskReserve implements Startable {
  readonly #components: DiskReserveComponents;
  readonly #dir: string;
  readonly #path: string;
  readonly #loop: TriggerLoop;

  constructor(components: DiskReserveComponents, init: { dir: string }) {
    this.#components = components;
    this.#dir = init.dir;
    this.#path = join(init.dir, 'reserve');
    this.#loop = new TriggerLoop(components, {
      act: (signal) => this.#fill(signal),
      retryMs: REFILL_MS,
      onFailure: (err) => components.logger.debug({ err }, 'failed to reserve disk space'),
    });
  }

  /** On a full disk half of what it has is given back: the disk may be as full at the next start. */
  async start(): Promise<void> {
    await this.#shrink(({ free, held, size }) => (free < size / 4 ? held / 2 : size));
    await this.#loop.start();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  /**
   * Before an end or a removal is written down: on a full disk a slice is given back. No more, since whatever filled
   * the disk may take it at once. The share `spared` stays for the next start, however many tasks fail.
   */
  freeSpace({ spared = 1 / 2 } = {}): Promise<void> {
    return this.#shrink(({ free, held, size }) => {
      const slice = size / SLICES;
      return free < slice ? Math.max(held - slice, size * spared) : size;
    });
  }

  /** Whether less than a slice is free. */
  isFull(): Promise<boolean> {
    return this.#diskSpace().then(
      ({ free, size }) => free < size / SLICES,
      () => false,
    );
  }

  async #shrink(kept: (space: DiskSpace) => number): Promise<void> {
    const { logger } = this.#components;
    try {
      const space = await this.#diskSpace();
      const left = Math.floor(kept(space));
      if (left >= space.held) return;
      await truncate(this.#path, left);
      const facts = { dir: this.#dir, bytes: space.held - left };
      logger.warn(facts, 'disk is full, releasing reserved space');
      this.#loop.fireIn(REFILL_MS);
    } catch (err) {
      logger.debug({ err }, 'failed to release reserved disk space');
    }
  }

  async #fill(signal: AbortSignal): Promise<void> {
    const { free, held, size } = await this.#diskSpace();
    if (held >= size) return;
    if (free < size * SPARE_FACTOR) return this.#loop.fireIn(REFILL_MS);
    // Zeros would take no room on a file system that compresses.
    const slice = this.#components.random.bytes(size / SLICES);
    for (let at = held; at < size && !signal.aborted; at += slice.length) {
      await appendFile(this.#path, slice.subarray(0, size - at), { mode: 0o600 });
    }
  }

  async #diskSpace(): Promise<DiskSpace> {
    const { bavail, blocks, bsize } = await statfs(this.#dir);
    const file = await stat(this.#path).catch(() => undefined);
    const wanted = Math.min(RESERVE_BYTES, blocks * bsize * RESERVE_SHARE);
    return { free: bavail * bsize, held: file?.size ?? 0, size: wanted - (wanted % SLICES) };
  }
}

/** Bytes: free on the disk, in the reserve now, and in one that is whole. */
interface DiskSpace {
  readonly free: number;
  readonly held: number;
  readonly size: number;
}

import { randomUUID } from 'node:crypto';
import { mkdir, readdir, rename, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { onAbort } from '../../../../common/async/abort.ts';
import type { Clock } from '../../../../common/async/clock.ts';
import type { Startable } from '../../../../common/async/startable.ts';
import { TriggerLoop } from '../../../../common/async/trigger-loop.ts';
import { ignoreMissing } from '../../../../common/base/system-errors.ts';
import { TRANSFER_LIMITS } from '../../../../common/limits/engine.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import { HeldFile, unlessMissing } from '../../../runtime/system/held-file.ts';
import type { Reclaimer } from '../../disk/reclaimer.ts';
import { removeTree } from '../../files/tree/remove-tree.ts';
import { interrupted } from './frames.ts';
import { dataPath } from './staged-index.ts';
import { VolumeDisk } from './volume-disk.ts';

const COLLECT_INTERVAL_MS = 3_600_000;
/** Other directories are garbage. */
const TRANSFER_PREFIX = 'transfer-';

export const transferKey = (transferId: string): string =>
  `${TRANSFER_PREFIX}${encodeURIComponent(transferId)}`;

export interface StagingComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly reclaimer: Reclaimer;
}

/** The directories in which incoming volumes are assembled, and their garbage collection. */
export class Staging implements Startable {
  readonly dir: string;
  readonly disk: VolumeDisk;
  readonly #clock: Clock;
  readonly #collector: TriggerLoop;
  readonly #running = new Map<string, { stop: AbortController; ended: Promise<unknown> }>();

  constructor({ clock, logger, reclaimer }: StagingComponents, init: { dir: string }) {
    this.dir = init.dir;
    this.disk = new VolumeDisk({ reclaimer }, { dir: dirname(init.dir) });
    this.#clock = clock;
    this.#collector = new TriggerLoop(
      { clock },
      {
        act: () => this.#collect(),
        retryMs: COLLECT_INTERVAL_MS,
        onFailure: (err) => logger.warn({ err }, 'failed to remove staged volume data'),
      },
    );
  }

  start(): Promise<void> {
    return this.#collector.start();
  }

  async stop(): Promise<void> {
    const running = [...this.#running.values()];
    for (const { stop } of running) stop.abort(interrupted());
    await Promise.all([this.#collector.stop(), ...running.map(({ ended }) => ended)]);
  }

  pathOf(key: string): string {
    return join(this.dir, key);
  }

  async create(key: string): Promise<void> {
    await mkdir(this.dir, { recursive: true, mode: 0o700 });
    await mkdir(dataPath(this.pathOf(key)), { recursive: true, mode: 0o755 });
  }

  /**
   * Runs `action` alone for `key`. It cancels an earlier action instead of queuing: that one's caller
   * is a former leader, whose connection may stay open for minutes.
   */
  async exclusive<T>(
    key: string,
    signal: AbortSignal,
    action: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    signal.throwIfAborted();
    const earlier = this.#running.get(key);
    earlier?.stop.abort(interrupted());
    const stop = new AbortController();
    const forget = onAbort(signal, () => stop.abort(signal.reason));
    const result = Promise.resolve(earlier?.ended).then(() => {
      stop.signal.throwIfAborted();
      return action(stop.signal);
    });
    const run = { stop, ended: result.catch(() => undefined) };
    this.#running.set(key, run);
    try {
      return await result;
    } finally {
      forget();
      if (this.#running.get(key) === run) this.#running.delete(key);
      this.#collector.fire();
    }
  }

  /** Frees the key at once; the files are deleted in the background. */
  discard(key: string): Promise<void> {
    return this.#trash(this.pathOf(key));
  }

  /** Like `discard`, for any path on this filesystem. */
  async discardPath(path: string): Promise<void> {
    await mkdir(this.dir, { recursive: true, mode: 0o700 });
    await this.#trash(path);
  }

  async #trash(path: string): Promise<void> {
    await rename(path, this.pathOf(`trash-${randomUUID()}`)).catch(ignoreMissing);
    this.#collector.fire();
  }

  /** Unlike `discard`, resolves when the disk space is free. */
  async remove(key: string): Promise<void> {
    const dir = unlessMissing(() => HeldFile.at(this.dir));
    if (dir) await removeTree(dir, key).finally(() => dir.close());
  }

  async #collect(): Promise<void> {
    for (const key of await readdir(this.dir).catch(() => [])) {
      if (this.#running.has(key)) continue;
      await (key.startsWith(TRANSFER_PREFIX) ? this.#expire(key) : this.remove(key));
    }
  }

  async #expire(key: string): Promise<void> {
    const stats = await stat(this.pathOf(key)).catch(() => undefined);
    if (!stats || this.#running.has(key)) return;
    const idleMs = this.#clock.now() - stats.mtimeMs;
    if (idleMs < TRANSFER_LIMITS.stagingAge.max * 1_000)
      this.#collector.fireIn(COLLECT_INTERVAL_MS);
    else await this.exclusive(key, new AbortController().signal, () => this.discard(key));
  }
}

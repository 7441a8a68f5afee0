import { randomUUID } from 'node:crypto';
import { mkdir, readdir, rm, stat, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { onAbort, unlessAborted } from '../../../../common/async/abort.ts';
import type { Clock } from '../../../../common/async/clock.ts';
import type { Startable } from '../../../../common/async/startable.ts';
import { TriggerLoop } from '../../../../common/async/trigger-loop.ts';
import { isStale } from '../../../../common/data/volume-stamp.ts';
import { TRANSFER_LIMITS } from '../../../../common/limits/engine.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import { syncDirectory } from '../../../../common/system/storage/atomic-file.ts';
import { HeldFile } from '../../../runtime/system/held-file.ts';
import { exists } from '../../../runtime/system/optional-files.ts';
import { REPRODUCIBLE, type Reclaimer } from '../../disk/reclaimer.ts';
import { removeTree } from '../../files/tree/remove-tree.ts';
import type { Volumes } from '../../volume/volumes.ts';
import { interrupted } from '../transfer/frames.ts';
import { dataPath, indexPath } from '../transfer/staged-index.ts';
import type { Staging } from '../transfer/staging.ts';
import { checkSnapshotSpace, diskPressure, postponed } from './disk-space.ts';

/** The interval of the check for disk pressure, while any snapshot exists. */
const CHECK_MS = 1_000;
const RETRY_MS = 10_000;
const NEVER: AbortSignal = new AbortController().signal;

/** No volume can have this name, so the directory is garbage once it is unused. */
export const temporaryKey = (): string => `.${randomUUID()}`;

/** A `standby` snapshot is kept, so that the next is incremental. A `backup` has a temporary one. */
export type SnapshotPurpose = 'standby' | 'backup';

export interface SnapshotJob {
  readonly purpose: SnapshotPurpose;
  readonly volumes: readonly string[];
}

export interface SnapshotStoreComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly reclaimer: Reclaimer;
  readonly staging: Staging;
  readonly volumes: Volumes;
}

interface Use {
  readonly keys: readonly string[];
  /** Absent for a removal. */
  readonly job: SnapshotJob | undefined;
  readonly stop: AbortController;
  readonly ended: Promise<unknown>;
}

/** The directories of snapshots, and their garbage collection. A kept one has its volume's name as key. */
export class SnapshotStore implements Startable {
  readonly dir: string;
  readonly #parts: SnapshotStoreComponents;
  readonly #collector: TriggerLoop;
  readonly #uses = new Set<Use>();
  /** By key of an existing directory: its last use. */
  readonly #usedAt = new Map<string, number>();
  #isStopped = false;

  constructor(components: SnapshotStoreComponents, init: { readonly dir: string }) {
    this.dir = init.dir;
    this.#parts = components;
    this.#collector = new TriggerLoop(components, {
      act: () => this.#collect(),
      retryMs: RETRY_MS,
      onFailure: (err) => components.logger.warn({ err }, 'failed to remove volume snapshots'),
    });
    const { reclaimer } = components;
    reclaimer.register(
      'snapshots',
      (isEnough) => this.#evictUnused(this.keys(), isEnough),
      dirname(this.dir),
    );
    reclaimer.register(
      'standby-updates',
      (isEnough) => this.#evictUpdates(isEnough),
      dirname(this.dir),
    );
  }

  async start(): Promise<void> {
    for (const key of await readdir(this.dir).catch(() => [])) {
      const stats = await stat(this.pathOf(key)).catch(() => undefined);
      this.#usedAt.set(key, stats?.mtimeMs ?? 0);
    }
    await this.#collector.start();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all([this.#collector.stop(), this.#cancelUses(interrupted())]);
  }

  keys(): string[] {
    return [...this.#usedAt.keys()];
  }

  pathOf(key: string): string {
    return join(this.dir, key);
  }

  /** Runs `action` alone for `keys`, after cancelling any earlier one. An eviction aborts its signal. */
  async use<T>(
    keys: readonly string[],
    signal: AbortSignal,
    action: (signal: AbortSignal) => Promise<T>,
    job?: SnapshotJob,
  ): Promise<T> {
    const stop = new AbortController();
    const forget = onAbort(signal, () => stop.abort(signal.reason));
    const enter = ([key, ...rest]: string[], outer: AbortSignal): Promise<T> =>
      key === undefined
        ? action(outer)
        : this.#parts.staging.exclusive(`snapshot-${key}`, outer, (inner) => enter(rest, inner));
    const result: Promise<T> = enter([...new Set(keys)].sort(), stop.signal).finally(() =>
      this.#uses.delete(use),
    );
    const use: Use = { keys, job, stop, ended: result.catch(() => undefined) };
    this.#uses.add(use);
    try {
      return await result;
    } catch (error) {
      throw stop.signal.aborted ? stop.signal.reason : error;
    } finally {
      forget();
    }
  }

  /** Within `use`. */
  async create(key: string): Promise<void> {
    if (this.#isStopped) throw interrupted();
    checkSnapshotSpace(await statfs(dirname(this.dir)), { bytes: 0, files: 0 });
    this.#usedAt.set(key, this.#parts.clock.now());
    this.#collector.fire();
    await mkdir(dataPath(this.pathOf(key)), { recursive: true, mode: 0o700 });
  }

  /** Within `use`. It removes in place, because a rename can fail on a full disk. */
  async remove(key: string): Promise<void> {
    if (!this.#usedAt.has(key)) return;
    const path = this.pathOf(key);
    if (await exists(indexPath(path))) {
      // After a crash, the index would vouch for removed files.
      await rm(indexPath(path));
      await syncDirectory(path);
    }
    if (await exists(path)) {
      const dir = HeldFile.at(this.dir);
      await removeTree(dir, key).finally(() => dir.close());
    }
    this.#usedAt.delete(key);
  }

  discard(key: string): Promise<void> {
    return this.use([key], NEVER, () => this.remove(key));
  }

  /**
   * After a job lacked disk space: frees the cheapest thing left, and resolves with whether to try again.
   * Only a backup waits for other jobs, since a waiting update would hold up the leader's queue.
   */
  async makeSpace({ purpose, volumes }: SnapshotJob, signal: AbortSignal): Promise<boolean> {
    const own = [...this.#uses].filter(({ job }) =>
      job?.volumes.some((one) => volumes.includes(one)),
    );
    if (purpose === 'standby' && own.length > 0) throw postponed();
    await unlessAborted(allEnded(own), signal);
    if ((await this.#evictUnused(volumes)) || own.length > 0) return true;
    for (const kind of REPRODUCIBLE) {
      const options = { dir: dirname(this.dir), kinds: [kind] };
      if (await this.#parts.reclaimer.reclaim(() => false, options)) return true;
    }
    if (purpose === 'standby' || this.#uses.size === 0) return false;
    await unlessAborted(allEnded([...this.#uses]), signal);
    await this.#evictUnused(this.keys());
    return true;
  }

  async #evictUnused(
    keys: readonly string[],
    isEnough = async (): Promise<boolean> => false,
  ): Promise<boolean> {
    let hasRemoved = false;
    for (const key of keys) {
      if (await isEnough()) break;
      if (!this.#usedAt.has(key) || this.#isUsed(key)) continue;
      this.#parts.logger.info({ volume: key }, 'evicting a volume snapshot to free disk space');
      await this.discard(key);
      hasRemoved = true;
    }
    return hasRemoved;
  }

  async #evictUpdates(isEnough: () => Promise<boolean>): Promise<boolean> {
    // Removals are awaited too: their space is about to be free.
    const uses = [...this.#uses].filter(({ job }) => job?.purpose !== 'backup');
    for (const { job, stop } of uses) if (job) stop.abort(postponed());
    await allEnded(uses);
    return (await this.#evictUnused(this.keys(), isEnough)) || uses.length > 0;
  }

  async #collect(): Promise<void> {
    for (const key of this.keys()) {
      if (!this.#isUsed(key) && this.#isGarbage(key)) await this.discard(key);
    }
    await this.#evict();
    if (this.#usedAt.size > 0) this.#collector.fireIn(CHECK_MS);
  }

  /** Services are about to fail, so unused snapshots go first: they are large, and need no leader's answer. */
  async #evict(): Promise<void> {
    const dir = dirname(this.dir);
    while (this.#usedAt.size > 0) {
      const kinds = ['snapshots', 'build-cache', 'backup-cache'] as const;
      await this.#parts.reclaimer.reclaim((disk) => !diskPressure(disk), { dir, kinds });
      const pressure = diskPressure(await statfs(dir));
      if (!pressure || this.#uses.size === 0) return;
      this.#parts.logger.warn('disk is almost full, cancelling volume snapshots');
      await this.#cancelUses(pressure);
    }
  }

  async #cancelUses(reason: Error): Promise<void> {
    const uses = [...this.#uses];
    for (const { stop } of uses) stop.abort(reason);
    await allEnded(uses);
  }

  #isUsed(key: string): boolean {
    return [...this.#uses].some(({ keys }) => keys.includes(key));
  }

  #isGarbage(key: string): boolean {
    const { clock, volumes } = this.#parts;
    const stamp = volumes.stamps.get(key);
    const idleMs = clock.now() - (this.#usedAt.get(key) ?? 0);
    return !stamp || isStale(stamp) || idleMs > TRANSFER_LIMITS.snapshotAge.max * 1_000;
  }
}

function allEnded(uses: readonly Use[]): Promise<unknown> {
  return Promise.all(uses.map(({ ended }) => ended));
}

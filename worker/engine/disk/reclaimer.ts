import type { StatsFs } from 'node:fs';
import { statfs } from 'node:fs/promises';
import type { Logger } from '../../../common/log/logger.ts';
import { isDiskFull } from '../../runtime/image/store/disk-full.ts';
import { causesOf } from '../failure-reason.ts';
import { usedPercent } from './used-percent.ts';

const NEARLY_FULL_PERCENT = 90;

/** What a node can make again, in the order of eviction. */
export const REPRODUCIBLE = [
  'built-images',
  'build-cache',
  'backup-cache',
  'snapshots',
  'pulled-images',
] as const;

/** For an operation that would fail otherwise. The leader repeats a cancelled update of a standby copy. */
const EXPENDABLE = [...REPRODUCIBLE, 'standby-updates'] as const;

/** Logs cannot be made again, so they go only after a write has failed. */
const ALL_KINDS = [...EXPENDABLE, 'kept-logs'] as const;

export type EvictableKind = (typeof ALL_KINDS)[number];

/**
 * Removes items, least valuable first, until `isEnough`. Resolves with whether it removed any.
 * It must skip items in use rather than wait for them, because their user may be its caller.
 * `isRequested` marks a user's prune, which also applies where automatic collection is off.
 */
export type Evict = (isEnough: () => Promise<boolean>, isRequested?: boolean) => Promise<boolean>;

export interface ReclaimOptions {
  /** On the filesystem that needs space; by default the state directory. */
  readonly dir?: string;
  /** By default, all but logs. */
  readonly kinds?: readonly EvictableKind[];
}

/** Evicts caches, snapshots and unused images before an operation fails for disk space. */
export class Reclaimer {
  readonly #logger: Logger;
  readonly #dir: string;
  readonly #sources: { kind: EvictableKind; dir: string; evict: Evict }[] = [];

  constructor(components: { readonly logger: Logger }, init: { readonly dir: string }) {
    this.#logger = components.logger;
    this.#dir = init.dir;
  }

  /** `dir` is on the filesystem of the items. */
  register(kind: EvictableKind, evict: Evict, dir: string = this.#dir): void {
    this.#sources.push({ kind, dir, evict });
  }

  /** Evicts until the disk `suffices`. Resolves with whether anything was removed. */
  async reclaim(
    suffices: (disk: StatsFs) => boolean,
    { dir = this.#dir, kinds = EXPENDABLE }: ReclaimOptions = {},
  ): Promise<boolean> {
    const isEnough = async () => suffices(await statfs(dir));
    let hasRemoved = false;
    for (const source of this.#sourcesOf(kinds)) {
      const disk = await statfs(dir);
      if (suffices(disk)) break;
      const own = await statfs(source.dir).catch(() => disk);
      if (mayShareSpace(own, disk) && (await this.#evict(source, isEnough))) hasRemoved = true;
    }
    return hasRemoved;
  }

  /** Evicts while `check` throws, and rethrows if that does not help. */
  async require(check: (disk: StatsFs) => void, options: ReclaimOptions = {}): Promise<void> {
    const dir = options.dir ?? this.#dir;
    const disk = await statfs(dir);
    if (passes(check, disk)) return;
    const empty = { ...disk, bavail: disk.blocks, bfree: disk.blocks, ffree: disk.files };
    if (passes(check, empty)) await this.reclaim((now) => passes(check, now), options);
    check(await statfs(dir));
  }

  /** For work of unknown size: repeats it after a full disk, as long as something can be evicted. */
  retrying<T>(action: () => Promise<T>, dir: string = this.#dir): Promise<T> {
    return this.#retry(action, [
      () => this.reclaim(() => false, { dir }),
      () => this.reclaim(() => false, { dir, kinds: ALL_KINDS }),
    ]);
  }

  /**
   * As `retrying`, for a build step or a container, whose full disk may be a tmpfs or a remote volume.
   * Caches stay while the node's disk `suffices`; logs and standby updates, unless it is nearly full.
   */
  retryingWorkload<T>(
    action: () => Promise<T>,
    suffices: (disk: StatsFs) => boolean = () => false,
  ): Promise<T> {
    return this.#retry(action, [
      () => this.reclaim(suffices, { kinds: REPRODUCIBLE }),
      () => this.reclaim((disk) => usedPercent(disk) < NEARLY_FULL_PERCENT, { kinds: ALL_KINDS }),
    ]);
  }

  async #retry<T>(action: () => Promise<T>, stages: (() => Promise<boolean>)[]): Promise<T> {
    const makeSpace = async (): Promise<boolean> => {
      const stage = stages.shift();
      return stage !== undefined && ((await stage()) || makeSpace());
    };
    for (;;) {
      try {
        return await action();
      } catch (error) {
        if (!causesOf(error).some(isDiskFull) || !(await makeSpace())) throw error;
      }
    }
  }

  /** Evicts all unused items of these kinds, on any filesystem. */
  async evictAll(kinds: readonly EvictableKind[]): Promise<void> {
    for (const { evict } of this.#sourcesOf(kinds)) await evict(async () => false, true);
  }

  #sourcesOf(kinds: readonly EvictableKind[]) {
    return kinds.flatMap((kind) => this.#sources.filter((source) => source.kind === kind));
  }

  /** One source's failure must not keep the others from making space. */
  #evict(
    { kind, evict }: { kind: EvictableKind; evict: Evict },
    isEnough: () => Promise<boolean>,
  ): Promise<boolean> {
    return evict(isEnough).catch((err: unknown) => {
      this.#logger.warn({ err, kind }, 'failed to reclaim disk space');
      return false;
    });
  }
}

const ZFS_MAGIC = 0x2fc12fc1;

/** Device numbers would separate the subvolumes of one btrfs, and sizes the datasets of one ZFS pool. */
function mayShareSpace(a: StatsFs, b: StatsFs): boolean {
  return a.type === b.type && (a.blocks === b.blocks || a.type === ZFS_MAGIC);
}

function passes(check: (disk: StatsFs) => void, disk: StatsFs): boolean {
  try {
    check(disk);
    return true;
  } catch {
    return false;
  }
}

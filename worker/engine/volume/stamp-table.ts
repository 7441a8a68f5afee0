import type { Clock } from '../../../common/async/clock.ts';
import { endsWithin } from '../../../common/async/deadline.ts';
import { KeyedLock } from '../../../common/async/keyed-lock.ts';
import { Listeners } from '../../../common/async/listeners.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { newId } from '../../../common/base/ids.ts';
import type { Random } from '../../../common/base/random.ts';
import { withMeasured, withSnapshot } from '../../../common/data/lineage.ts';
import { changedStamp, isBindName, withUser } from '../../../common/data/volume-stamp.ts';
import { VOLUME_RECORD_LIMITS } from '../../../common/limits/volume-records.ts';
import type { Logger } from '../../../common/log/logger.ts';
import {
  type DataSize,
  type KeptCopy,
  type Lineage,
  type StampChange,
  type StampedVolume,
  VolumeStamp_State as State,
  type VolumeOrigin,
  VolumeStamp,
  type VolumeUser,
} from '../../../proto/gen/swarm/volumes.ts';
import {
  checkReplaceable,
  checkSendable,
  hasPinnedUser,
  isMoving,
  isPrunable,
  type StampEntry,
  type TargetContent,
} from './stamp-rules.ts';

const SETTLE_TIMEOUT_MS = 5_000;
/** Bounds the delay of a task's start. A snapshot counts all files. */
const COUNTED_FILES_MAX = 2_000;
const BRANCH_ID_LENGTH = 10;

export type Presence = 'local' | 'remote' | 'missing';

/** Names are those of volumes, or the paths of bind sources. */
export interface StampStorage {
  /** Rejects if the stamp is unreadable. */
  read(name: string): Promise<StampEntry | undefined>;
  /** Atomic and durable. */
  write(name: string, entry: StampEntry): Promise<void>;
  remove(name: string): Promise<void>;
  /** Looks for the data. Never waits for a server. */
  probe(name: string): Promise<Presence>;
  /** The entries of a local volume, up to `limit`. */
  countFiles(name: string, limit: number): Promise<number>;
}

export interface StampTableComponents {
  readonly storage: StampStorage;
  readonly random: Random;
  readonly logger: Logger;
}

/** A slot's use of a volume or bind source. */
export interface StampUse {
  readonly name: string;
  /** Absent for a volume that is named after one task, which no successor needs. */
  readonly user?: VolumeUser | undefined;
  /** Set for a slot volume. */
  readonly target?: string | undefined;
}

/** Atomically replaces a volume's files and its stored stamp. */
export type Swap = (entry: StampEntry) => Promise<void>;

export interface NewStamp {
  readonly isProvisional?: boolean | undefined;
  readonly origin?: VolumeOrigin | undefined;
}

type Listener = (name: string, isRemoved: boolean) => void;

/** The stamps of a node's volumes and bind sources. Operations on one name run in order. */
export class StampTable {
  readonly #components: StampTableComponents;
  readonly #storage: StampStorage;
  readonly #entries = new Map<string, StampEntry>();
  /** The bind sources among the entries, least recently used first. */
  readonly #binds = new Set<string>();
  readonly #missing = new Set<string>();
  /** Entries that differ from what is stored. */
  readonly #unsaved = new Set<string>();
  /** The lineages that this table has extended. Any other may be that of a rewound disk. */
  readonly #ownSnapshots = new Map<string, string>();
  readonly #locks = new KeyedLock();
  readonly #listeners = new Listeners<Parameters<Listener>>();

  constructor(components: StampTableComponents) {
    this.#components = components;
    this.#storage = components.storage;
  }

  get(name: string): VolumeStamp | undefined {
    return this.#entries.get(name)?.stamp;
  }

  isProvisional(name: string): boolean {
    return this.#entries.get(name)?.isProvisional === true;
  }

  isPrunable(name: string, labels: Readonly<Record<string, string>>): boolean {
    return !this.#missing.has(name) && isPrunable(this.#entries.get(name), labels);
  }

  /** The stamp that the managers are to know. */
  reported(name: string): VolumeStamp | undefined {
    return this.isProvisional(name) || this.#missing.has(name) ? undefined : this.get(name);
  }

  inventory(): StampedVolume[] {
    return Array.from(this.#entries.keys(), (name) => ({
      name,
      stamp: this.reported(name),
    })).filter(({ stamp }) => stamp);
  }

  /** The names whose data has vanished. It may return, for example when a disk is mounted. */
  get missing(): ReadonlySet<string> {
    return this.#missing;
  }

  /** Calls `listener` when `reported(name)` changes, and when a volume is removed. */
  onChange(listener: Listener): () => void {
    return this.#listeners.add(listener);
  }

  /** Loads or creates a stamp. Without `isProvisional`, an existing one stops being provisional. */
  ensure(name: string, { isProvisional = false, origin }: NewStamp = {}): Promise<void> {
    return this.#locks.run(name, async () => {
      if (!this.#entries.has(name)) await this.#open(name, isProvisional, origin);
      if (!isProvisional) await this.#use({ name });
    });
  }

  /** At the daemon's start. A volume of an earlier release gets its first stamp. */
  load(name: string, origin?: VolumeOrigin): Promise<void> {
    return this.#locks.run(name, () => this.#open(name, false, origin));
  }

  /** Whether the data exists. Notes data that has vanished, returned or become remote. */
  verify(name: string): Promise<boolean> {
    return this.#locks.run(name, async () => {
      const presence = await this.#storage.probe(name);
      const entry = this.#entries.get(name);
      const isRemote = presence === 'remote';
      if (presence === 'missing') {
        if (entry) await this.#noteMissing(name, entry);
        return false;
      }
      if (this.#missing.has(name) || (await this.#wasRewound(name))) await this.#open(name, false);
      else if (entry && entry.stamp.isRemote !== isRemote)
        await this.#saveOrKeep(name, { ...entry, stamp: { ...entry.stamp, isRemote } });
      return true;
    });
  }

  /** Durably counts a snapshot before it leaves the node. Returns the stamp that it carries. */
  async countSnapshot(
    name: string,
    size: DataSize | undefined,
    takenAtMs: number,
  ): Promise<VolumeStamp | undefined> {
    let counted: VolumeStamp | undefined;
    await this.#update(name, (stamp) => {
      const isOwn = stamp.lineage && this.#ownSnapshots.get(name) === tipOf(stamp.lineage);
      const branchId =
        (isOwn && stamp.lineage?.branches.at(-1)?.id) ||
        newId(this.#components.random).slice(0, BRANCH_ID_LENGTH);
      const lineage = withSnapshot(stamp.lineage, { branchId, size, takenAtMs });
      this.#ownSnapshots.set(name, tipOf(lineage));
      counted = { ...stamp, lineage };
      return counted;
    });
    return counted;
  }

  /** Notes if the volume has lost most of its files, before an application fills it again. */
  async checkFiles(name: string): Promise<void> {
    const peak = this.get(name)?.lineage?.peak?.files ?? 0;
    const limit = Math.min(Math.ceil(peak / 2), COUNTED_FILES_MAX);
    if (limit === 0) return;
    const files = await this.#storage.countFiles(name, limit).catch(() => limit);
    if (files < limit) await this.noteSize(name, { files });
  }

  /** Notes if the volume has lost most of its files or bytes. Never fails. */
  noteSize(name: string, size: Parameters<typeof withMeasured>[1]): Promise<void> {
    return this.#note(name, (stamp) => {
      const lineage = stamp.lineage && withMeasured(stamp.lineage, size);
      return lineage === stamp.lineage ? stamp : { ...stamp, lineage };
    });
  }

  /** Notes when a superseded copy last changed. Never fails. */
  noteLastWrite(name: string, lastWriteMs: number): Promise<void> {
    return this.#note(name, (stamp) =>
      stamp.state === State.SUPERSEDED ? { ...stamp, lastWriteMs } : stamp,
    );
  }

  /** A kept copy takes over the time of a newer duplicate, so that a removal by age spares it. Never fails. */
  noteKeptAt(name: string, keptAtMs: number): Promise<void> {
    return this.#note(name, (stamp) =>
      stamp.kept && keptAtMs > (stamp.kept.keptAtMs ?? 0)
        ? { ...stamp, kept: { ...stamp.kept, keptAtMs } }
        : stamp,
    );
  }

  /** Records a use that has happened. Never fails, since the container runs either way. */
  use(use: StampUse): Promise<void> {
    return this.#locks.run(use.name, () => this.#use(use));
  }

  /**
   * Records the uses if `start` succeeds. They are written ahead: a container can write data and
   * lose power before its start is on disk.
   */
  async whileStarting(uses: readonly StampUse[], start: () => Promise<unknown>): Promise<void> {
    const each = (step: (use: StampUse, entry: StampEntry) => Promise<void>) =>
      Promise.all(
        uses.map((use) =>
          this.#locks.run(use.name, async () => {
            const entry = this.#entries.get(use.name);
            if (entry) await step(use, entry);
          }),
        ),
      );
    await each(async (use, entry) => {
      const next = withUse(entry, use);
      if (next === entry) return;
      this.#unsaved.add(use.name);
      await this.#storage.write(use.name, next).catch((error) => this.#warn(use.name, error));
    });
    try {
      await start();
    } catch (error) {
      await each(({ name }, entry) => this.#saveOrKeep(name, entry));
      throw error;
    }
    await each((use) => this.#use(use));
  }

  /** Applies a manager's compare-and-swap. */
  async change(change: StampChange): Promise<void> {
    await this.#update(change.name, (stamp) => changedStamp(stamp, change));
  }

  /** On a cloned machine. */
  async disown(): Promise<void> {
    for (const { name, stamp } of this.inventory()) {
      if (!stamp?.isRemote) await this.separate(name);
    }
  }

  /** Makes a copy separate data, which no slot uses and no prune removes. */
  separate(name: string, kept?: KeptCopy): Promise<void> {
    return this.#locks.run(name, () =>
      this.#save(name, {
        stamp: { ...this.#newStamp(this.get(name)?.origin), kept },
        isRebuilt: true,
      }),
    );
  }

  /** Gives a move that is being committed time to end. */
  async settle(name: string, clock: Pick<Clock, 'setTimer'>, signal?: AbortSignal): Promise<void> {
    if (!isMoving(this.get(name))) return;
    let unsubscribe = () => {};
    const settled = new Promise<void>((resolve) => {
      unsubscribe = this.onChange(() => isMoving(this.get(name)) || resolve());
    });
    await endsWithin(clock, SETTLE_TIMEOUT_MS, settled, signal).finally(unsubscribe);
    signal?.throwIfAborted();
  }

  /** Before the final pass of a move: from then on nothing mounts the source. */
  async seal(name: string, transfer: string): Promise<void> {
    await this.#update(name, (stamp) => {
      checkSendable(name, stamp, transfer);
      return isMoving(stamp) ? stamp : { ...stamp, state: State.OUTGOING, transfer };
    });
  }

  /** On a move's target. `source` is the sealed stamp; without it the copy gets an ID of its own. */
  install(
    name: string,
    source: VolumeStamp | undefined,
    content: TargetContent,
    swap: Swap,
  ): Promise<void> {
    return this.#replace(name, swap, (own) => {
      checkReplaceable(name, own, source, content);
      if (!source) return this.#newStamp(own?.origin);
      return { ...source, generation: source.generation + 1, state: State.INCOMING };
    });
  }

  /**
   * Makes the incoming copy of a failed move stale, and returns whether there was one. It stays,
   * because the source may have lost its data unnoticed.
   */
  abandon(name: string, transfer: string): Promise<boolean> {
    return this.#update(name, (stamp) =>
      stamp.state === State.INCOMING && stamp.transfer === transfer
        ? { ...stamp, generation: stamp.generation - 1, state: State.MOVED, transfer: '' }
        : stamp,
    );
  }

  /** The restored data continues the `lineage` of its backup. An archive has none. */
  restore(name: string, swap: Swap, lineage?: Lineage): Promise<void> {
    return this.#replace(name, swap, (own) =>
      own?.state === State.ACTIVE && !this.isProvisional(name)
        ? { ...own, generation: own.generation + 1, lineage, kept: undefined }
        : { ...this.#newStamp(own?.origin), lineage },
    );
  }

  /** Swaps in a standby copy, whose snapshot had the stamp `source`. */
  promote(name: string, source: VolumeStamp, generation: number, swap: Swap): Promise<void> {
    return this.#replace(name, swap, () => ({
      ...source,
      generation,
      state: State.ACTIVE,
      transfer: '',
    }));
  }

  /**
   * Gives a missing volume a new ID. The stamp is stored before `create` makes the directory, or a crash
   * would leave an empty volume that passes for the old data.
   */
  renew(name: string, create: () => Promise<unknown>): Promise<void> {
    return this.#locks.run(name, async () => {
      if ((await this.#storage.probe(name)) !== 'missing') return;
      const entry = { stamp: this.#newStamp(this.get(name)?.origin), isProvisional: true };
      await this.#storage.write(name, entry);
      await create();
      this.#unsaved.delete(name);
      this.#publish(name, entry);
    });
  }

  /** For a removed volume, or a bind source that is about to be created again. */
  remove(name: string): Promise<void> {
    return this.#locks.run(name, () => this.#remove(name));
  }

  async #open(
    name: string,
    isProvisional: boolean,
    origin = this.get(name)?.origin,
  ): Promise<void> {
    const presence = await this.#storage.probe(name);
    const fresh = () => ({ ...this.#newStamp(origin), isRemote: presence === 'remote' });
    const stored = await this.#storage.read(name).catch((error): StampEntry => {
      this.#warn(name, error, 'unreadable volume stamp, treating the data as unknown');
      // The file stays until the volume is used, in case the error is transient.
      this.#unsaved.add(name);
      return { stamp: fresh(), isRebuilt: true };
    });
    const entry = stored ? withOrigin(stored, origin) : { stamp: fresh(), isProvisional };
    if (presence === 'missing') await this.#noteMissing(name, entry);
    else if (stored) this.#publish(name, entry);
    else if (!isBindName(name) || this.#reserveBind(name)) await this.#saveOrKeep(name, entry);
  }

  async #noteMissing(name: string, entry: StampEntry): Promise<void> {
    const isAwaited = entry.stamp.state === State.ACTIVE && hasPinnedUser(entry.stamp);
    if (isBindName(name) && !isAwaited) await this.#remove(name);
    else this.#publish(name, entry, { isMissing: true });
  }

  /** At the limit, evicts the least recently used bind source that no slot is pinned to. */
  #reserveBind(name: string): boolean {
    if (this.#binds.size < VOLUME_RECORD_LIMITS.binds.max) return true;
    for (const other of this.#binds) {
      const stamp = this.reported(other);
      if (stamp && hasPinnedUser(stamp)) continue;
      this.#binds.delete(other);
      void this.remove(other);
      return true;
    }
    this.#components.logger.warn({ path: name }, 'too many bind sources, not recording this one');
    return false;
  }

  async #use(use: StampUse): Promise<void> {
    const { name } = use;
    const entry = this.#entries.get(name);
    if (!entry || this.#missing.has(name)) return;
    this.#binds.delete(name);
    await this.#saveOrKeep(name, withUse(entry, use));
  }

  async #remove(name: string): Promise<void> {
    if (!this.#entries.has(name) && !isBindName(name)) return;
    const wasKnown = this.#entries.has(name) && !this.isProvisional(name);
    for (const names of [
      this.#entries,
      this.#binds,
      this.#missing,
      this.#unsaved,
      this.#ownSnapshots,
    ])
      names.delete(name);
    if (wasKnown) this.#listeners.emit(name, !isBindName(name));
    await this.#storage.remove(name).catch((error) => this.#warn(name, error));
  }

  /** Whether the volume's directory, with its stamp, was replaced under this daemon. */
  async #wasRewound(name: string): Promise<boolean> {
    const lineage = this.get(name)?.lineage;
    if (!lineage || this.#unsaved.has(name)) return false;
    const stored = await this.#storage.read(name).catch(() => undefined);
    return stored !== undefined && tipOf(stored.stamp.lineage) !== tipOf(lineage);
  }

  #note(name: string, next: (stamp: VolumeStamp) => VolumeStamp): Promise<void> {
    return this.#locks.run(name, async () => {
      const entry = this.#entries.get(name);
      if (!entry || this.#missing.has(name)) return;
      const stamp = next(entry.stamp);
      if (stamp !== entry.stamp) await this.#saveOrKeep(name, { ...entry, stamp });
    });
  }

  /** Returns whether the stamp changed. */
  #update(name: string, next: (stamp: VolumeStamp) => VolumeStamp): Promise<boolean> {
    return this.#locks.run(name, async () => {
      const entry = this.#entries.get(name);
      if (!entry || this.#missing.has(name)) return false;
      const stamp = next(entry.stamp);
      if (stamp === entry.stamp) return false;
      await this.#save(name, { ...entry, stamp, isProvisional: false });
      return true;
    });
  }

  #replace(
    name: string,
    swap: Swap,
    next: (own: VolumeStamp | undefined) => VolumeStamp,
  ): Promise<void> {
    return this.#locks.run(name, async () => {
      const entry = { stamp: next(this.get(name)) };
      try {
        await swap(entry);
      } catch (error) {
        // The swap may have failed after its rename.
        await this.#open(name, true);
        throw error;
      }
      this.#unsaved.delete(name);
      this.#publish(name, entry);
    });
  }

  async #save(name: string, entry: StampEntry): Promise<void> {
    if (entry !== this.#entries.get(name) || this.#unsaved.has(name))
      await this.#storage.write(name, entry);
    this.#unsaved.delete(name);
    this.#publish(name, entry);
  }

  /** On a full disk the entry stays in memory, and its next use writes it. */
  async #saveOrKeep(name: string, entry: StampEntry): Promise<void> {
    await this.#save(name, entry).catch((error) => {
      this.#warn(name, error);
      this.#unsaved.add(name);
      this.#publish(name, entry);
    });
  }

  #publish(name: string, entry: StampEntry, { isMissing = false } = {}): void {
    const before = this.reported(name);
    this.#entries.set(name, entry);
    if (isBindName(name)) this.#binds.add(name);
    if (isMissing) this.#missing.add(name);
    else this.#missing.delete(name);
    if (this.reported(name) !== before) this.#listeners.emit(name, false);
  }

  #newStamp(origin: VolumeOrigin | undefined): VolumeStamp {
    return VolumeStamp.fromPartial({ id: newId(this.#components.random), generation: 1, origin });
  }

  #warn(volume: string, error: unknown, message = 'failed to store a volume stamp'): void {
    this.#components.logger.warn({ volume, err: errorMessage(error) }, message);
  }
}

function tipOf(lineage: Lineage | undefined): string {
  return `${lineage?.branches.at(-1)?.id}/${lineage?.snapshots}`;
}

/** The stored owner stays. The rest follows the volume, whose directory may be older than its options. */
function withOrigin(entry: StampEntry, origin: VolumeOrigin | undefined): StampEntry {
  if (!origin) return entry;
  const { stack } = entry.stamp.origin ?? origin;
  return { ...entry, stamp: { ...entry.stamp, origin: { ...origin, stack } } };
}

/** The same object if nothing changes. */
function withUse(entry: StampEntry, { user, target }: StampUse): StampEntry {
  if (entry.stamp.state !== State.ACTIVE) return entry;
  const used = user ? withUser(entry.stamp, user) : entry.stamp;
  const stamp = target && target !== used.target ? { ...used, target } : used;
  if (stamp === entry.stamp && !entry.isProvisional) return entry;
  return { ...entry, stamp, isProvisional: false };
}

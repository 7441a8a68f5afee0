import { join } from 'node:path';
import { invalid } from '../../../../common/base/errors.ts';
import type { SnapshotSource } from '../../../../common/data/backups/snapshot.ts';
import { isShrinking } from '../../../../common/data/lineage.ts';
import { machineFiles } from '../../../../common/system/storage/files.ts';
import type { KeptCopy_Reason } from '../../../../proto/gen/swarm/volumes.ts';
import { checkVolumeName } from '../../names.ts';
import { checkSuccessor, standbyReason } from '../install-rules.ts';
import { lacksSpace } from '../snapshot/disk-space.ts';
import { interrupted } from '../transfer/frames.ts';
import { sendIndex } from '../transfer/send-index.ts';
import { BACKGROUND_HEADROOM, NO_GROWTH } from '../transfer/space.ts';
import { dataPath } from '../transfer/staged-index.ts';
import type { Streaming } from '../transfer/transfers.ts';
import type { TreeSize } from '../transfer/tree-summary.ts';
import { checkOffered, type OfferedVolume, type StandbyRecord } from './catalog.ts';
import { completePromotions, type PromoteComponents } from './promote.ts';
import { stagingKey } from './store.ts';

export interface SyncRef {
  /** Of this attempt. */
  readonly id: string;
  readonly snapshotId: string;
  readonly volumes: readonly SnapshotSource[];
  readonly takenAtMs: number;
  /** The leader repeats a deferred update soon. */
  readonly mayDefer?: boolean | undefined;
}

/** One volume of the sync `id`. */
export interface PassRef {
  readonly id: string;
  readonly volume: string;
}

interface Update {
  readonly id: string;
  readonly source: SnapshotSource;
  /** The record at `begin`. */
  readonly previous: StandbyRecord | undefined;
  /** The copy that the changes apply to; none for a first copy. */
  base: StandbyRecord | undefined;
  /** Set if the previous copy is to become a volume. It can be promoted until its successor is complete. */
  keeps?: KeptCopy_Reason | undefined;
  offer?: OfferedVolume;
  /** Set once the changes are on disk: the space that applying them needs. */
  growth?: TreeSize | undefined;
}

/** Updates this node's standby copies: `begin`, `admit`, a pass for each changed volume, `commit`. */
export class StandbyTarget {
  readonly #components: PromoteComponents;
  /** By volume. A restart or a later `begin` ends an update. */
  readonly #updates = new Map<string, Update>();
  /** By volume: the size at which its last update was deferred. */
  readonly #deferred = new Map<string, TreeSize>();

  constructor(components: PromoteComponents) {
    this.#components = components;
  }

  /** Precedes the snapshot, which is therefore newer than the copies, whatever the leaders' clocks say. */
  begin(sync: SyncRef, signal: AbortSignal): Promise<void> {
    const { store, volumes } = this.#components;
    return store.exclusive(namesOf(sync), signal, async (stop) => {
      await completePromotions(this.#components, namesOf(sync));
      for (const source of sync.volumes) {
        checkVolumeName(source.name);
        const previous = store.catalog.get(source.name);
        checkSuccessor(source, previous?.stamp, volumes.stamps.get(source.name));
        const base = previous && (await this.#replayed(previous, stop));
        this.#updates.set(source.name, { id: sync.id, source, previous, base });
      }
    });
  }

  /** Checks the disk space, and returns the volumes that need a pass. */
  admit(
    sync: SyncRef,
    offers: readonly OfferedVolume[],
    signal: AbortSignal,
  ): Promise<string[] | 'deferred'> {
    return this.#step(sync.id, namesOf(sync), signal, async (updates, stop) => {
      const needed: TreeSize[] = [];
      for (const update of updates) {
        const { dataId, generation, name } = update.source;
        const offer = checkOffered(offers.find((one) => one.name === name));
        if (offer.stamp.id !== dataId || offer.stamp.generation !== generation)
          throw invalid(`the snapshot of volume ${name} is not of the requested data`);
        update.offer = offer;
        this.#judge(update, offer);
        if (isUnchanged(update)) update.growth = NO_GROWTH;
        else needed.push(await this.#estimate(offer, update.base, stop));
      }
      if (sync.mayDefer && this.#defers(updates)) return 'deferred';
      for (const name of namesOf(sync)) this.#deferred.delete(name);
      await this.#checkSpace(sync, needed, updates);
      return updates.filter((update) => !isUnchanged(update)).map(({ source }) => source.name);
    });
  }

  index(ref: PassRef, io: Streaming): Promise<void> {
    return this.#step(ref.id, [ref.volume], io.signal, async (_, signal) => {
      await this.#components.staging.create(stagingKey(ref.volume));
      await sendIndex(this.#components.run, this.#pathsOf(ref).dir, true, { ...io, signal });
    });
  }

  receive(ref: PassRef, io: Streaming): Promise<void> {
    return this.#step(ref.id, [ref.volume], io.signal, async (_, signal) => {
      const update = this.#update(ref);
      update.growth = undefined;
      const pass = { ...this.#pathsOf(ref), volume: ref.volume };
      const input = this.#components.staging.disk.receiving(io.input, BACKGROUND_HEADROOM);
      update.growth = await this.#components.run('receiveStandby', pass, { ...io, input, signal });
    });
  }

  /** Advances all copies with one write of the catalog. */
  commit(sync: SyncRef, signal: AbortSignal): Promise<void> {
    const { staging, store } = this.#components;
    return this.#step(sync.id, namesOf(sync), signal, async (updates, stop) => {
      if (updates.some(({ growth, offer }) => !growth || !offer)) throw interrupted();
      await this.#checkSpace(
        sync,
        updates.flatMap(({ growth }) => growth ?? []),
      );
      const records: StandbyRecord[] = [];
      try {
        for (const update of updates) records.push(await this.#prepare(sync, update));
        for (const { previous, keeps } of updates)
          if (previous && keeps !== undefined) await store.keep(previous, keeps, stop);
        await store.catalog.commit(records, stop);
      } catch (error) {
        await store.removeUnused(records.flatMap(({ dir, journal }) => [dir, journal]));
        throw error;
      } finally {
        this.cancel(namesOf(sync));
      }
      await store.removeUnused(
        updates.flatMap(({ previous }) => [previous?.dir, previous?.journal]),
      );
      for (const record of records) {
        await staging.discard(stagingKey(record.name));
        await store.replay(record, stop);
      }
    });
  }

  cancel(volumes: readonly string[]): void {
    for (const volume of volumes) this.#updates.delete(volume);
  }

  /** A deletion that spans several updates would wear the copy down before it counts as a loss. */
  #defers(updates: readonly Update[]): boolean {
    const shrinking = updates.filter(({ base, offer, source }) => {
      const before = this.#deferred.get(source.name) ?? base;
      return base && offer && before && !source.mayShrink && isShrinking(offer, before);
    });
    for (const { offer, source } of shrinking) this.#deferred.set(source.name, offer as TreeSize);
    return shrinking.length > 0;
  }

  /** Only a snapshot that descends from the copy, or has the same files, may change it in place. */
  #judge(update: Update, offer: OfferedVolume): void {
    const { volumes } = this.#components;
    const { previous, source } = update;
    const successor = { ...source, lineage: offer.stamp.lineage };
    checkSuccessor(successor, previous?.stamp, volumes.stamps.get(source.name));
    if (!previous || isUnchanged(update)) return;
    update.keeps = standbyReason(volumes, previous, successor);
    if (update.keeps !== undefined) update.base = undefined;
  }

  async #prepare({ id, snapshotId, takenAtMs }: SyncRef, update: Update): Promise<StandbyRecord> {
    const { store } = this.#components;
    const { dir, journal } = this.#pathsOf({ id, volume: update.source.name });
    return {
      ...(update.offer as OfferedVolume),
      snapshotId,
      takenAtMs,
      dir: update.base?.dir ?? (await store.take(dir)),
      journal: journal && !isUnchanged(update) ? await store.take(journal) : undefined,
    };
  }

  /** Undefined for a damaged copy, which a full one then replaces. */
  async #replayed(record: StandbyRecord, signal: AbortSignal): Promise<StandbyRecord | undefined> {
    const { logger, store } = this.#components;
    try {
      await store.replay(record, signal);
      return record;
    } catch (err) {
      if (signal.aborted || lacksSpace(err)) throw err;
      logger.warn({ volume: record.name, err }, 'replacing a damaged standby copy');
      return undefined;
    }
  }

  async #estimate(
    offer: OfferedVolume,
    base: TreeSize | undefined,
    signal: AbortSignal,
  ): Promise<TreeSize> {
    const dir = dataPath(this.#components.staging.pathOf(stagingKey(offer.name)));
    const isResumed = !base && (await machineFiles.exists(dir));
    const present = isResumed
      ? await this.#components.run('summarize', { dir }, { signal })
      : (base ?? NO_GROWTH);
    return {
      // New data is in both the journal and the copy for a moment.
      bytes: Math.max(0, offer.bytes - present.bytes) * (base ? 2 : 1),
      files: Math.max(0, offer.files - present.files),
    };
  }

  async #checkSpace(
    sync: SyncRef,
    sizes: readonly TreeSize[],
    updates: readonly Update[] = [],
  ): Promise<void> {
    const sum = (key: keyof TreeSize) => sizes.reduce((total, size) => total + size[key], 0);
    const growth = { bytes: sum('bytes'), files: sum('files') };
    if (growth.bytes + growth.files === 0) return;
    await this.#components.staging.disk.require(
      `the standby copy of ${namesOf(sync).join(', ')}${updates.some(({ keeps }) => keeps !== undefined) ? ' beside the previous one, which must be kept' : ''}`,
      growth,
      BACKGROUND_HEADROOM,
    );
  }

  #pathsOf(ref: PassRef): { dir: string; journal: string | undefined } {
    const { staging, store } = this.#components;
    const { base } = this.#update(ref);
    const staged = staging.pathOf(stagingKey(ref.volume));
    if (!base) return { dir: staged, journal: undefined };
    return { dir: store.pathOf(base.dir), journal: join(staged, 'journal') };
  }

  async #step<T>(
    id: string,
    names: readonly string[],
    signal: AbortSignal,
    action: (updates: Update[], signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { staging, store } = this.#components;
    const current = () => names.map((volume) => this.#update({ id, volume }));
    // Also checked here, so that a deposed leader cancels nothing.
    current();
    return store.exclusive(names, signal, async (stop) => {
      const updates = current();
      try {
        return await action(updates, stop);
      } catch (error) {
        // A first copy resumes, unless it fills the disk.
        const isFull = lacksSpace(error);
        for (const { base, source } of updates) {
          if (base || isFull) await staging.discard(stagingKey(source.name));
        }
        this.cancel(names);
        throw error;
      }
    });
  }

  #update({ id, volume }: PassRef): Update {
    const update = this.#updates.get(volume);
    if (update?.id === id && update.previous === this.#components.store.catalog.get(volume))
      return update;
    throw interrupted();
  }
}

function namesOf({ volumes }: SyncRef): string[] {
  return volumes.map(({ name }) => name);
}

function isUnchanged({ base, offer }: Update): boolean {
  return Boolean(base?.fingerprint) && base?.fingerprint === offer?.fingerprint;
}

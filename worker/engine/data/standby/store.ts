import { createHash, randomUUID } from 'node:crypto';
import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { conflict } from '../../../../common/base/errors.ts';
import { keptName } from '../../../../common/data/backups/kept-name.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import { syncDirectory } from '../../../../common/system/storage/atomic-file.ts';
import { machineFiles } from '../../../../common/system/storage/files.ts';
import {
  type KeptCopy_Reason,
  VolumeStamp_State as State,
} from '../../../../proto/gen/swarm/volumes.ts';
import type { Volumes } from '../../volume/volumes.ts';
import { keepStandby } from '../install.ts';
import { readProvenance } from '../transfer/provenance.ts';
import { dataPath } from '../transfer/staged-index.ts';
import { type Staging, transferKey } from '../transfer/staging.ts';
import type { RunOperation } from '../transfer/transfer-process.ts';
import { Catalog, type StandbyRecord } from './catalog.ts';
import { type DropReason, judgeStandby } from './drop-rules.ts';

const CATALOG_FILE = 'catalog.json';

/** Holds a first copy or a journal until its commit. Hashed, since a name can fill a path component. */
export const stagingKey = (volume: string): string =>
  transferKey(`standby-${createHash('sha256').update(volume).digest('hex')}`);

/** An empty file beside the `_data` of a tree that shares inodes with the standby copy. */
export const seedMarker = (dir: string, record: StandbyRecord): string =>
  join(dir, `seed-${record.dir}`);

export const transferOf = (snapshotId: string): string => `promote-${snapshotId}`;

/** Whether `dir` has the files of that snapshot's promotion. */
export async function isPromoted(dir: string, snapshotId: string): Promise<boolean> {
  return (await readProvenance(dir)).transfers.at(-1) === transferOf(snapshotId);
}

export interface StandbyStoreComponents {
  readonly volumes: Volumes;
  readonly staging: Staging;
  readonly run: RunOperation;
  readonly logger: Logger;
}

/** The complete standby copies on disk. They are no volumes, so nothing mounts or prunes them. */
export class StandbyStore {
  readonly catalog: Catalog;
  readonly #components: StandbyStoreComponents;
  readonly #dir: string;
  #opened: Promise<void> | undefined;

  constructor(components: StandbyStoreComponents, init: { dir: string }) {
    this.#components = components;
    this.#dir = init.dir;
    this.catalog = new Catalog({ path: this.pathOf(CATALOG_FILE) });
  }

  /** Rejects while the catalog is unreadable, and removes nothing then. */
  open(): Promise<void> {
    this.#opened ??= this.#load().catch((error: unknown) => {
      this.#opened = undefined;
      throw error;
    });
    return this.#opened;
  }

  pathOf(name: string): string {
    return join(this.#dir, name);
  }

  /** Runs `action` alone for all `volumes`, after cancelling what runs for any of them. */
  async exclusive<T>(
    volumes: readonly string[],
    signal: AbortSignal,
    action: (signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    await this.open();
    const [first, ...rest] = [...new Set(volumes)].sort();
    if (first === undefined) return action(signal);
    return this.#components.staging.exclusive(stagingKey(first), signal, async (stop) => {
      const record = this.catalog.get(first);
      if (record && (await this.isVoid(record))) await this.drop(first, { kind: 'void' }, stop);
      return this.exclusive(rest, stop, action);
    });
  }

  /** Whether this node's volume came from a move that started from the standby copy. */
  async sharesFiles(record: StandbyRecord): Promise<boolean> {
    return machineFiles.exists(
      seedMarker(this.#components.volumes.directoryOf(record.name), record),
    );
  }

  /** Whether the copy is gone, or containers can write to its files. */
  async isVoid(record: StandbyRecord): Promise<boolean> {
    if (!(await machineFiles.exists(dataPath(this.pathOf(record.dir))))) return true;
    const state = this.#components.volumes.stamps.get(record.name)?.state;
    return (state === State.ACTIVE || state === State.OUTGOING) && this.sharesFiles(record);
  }

  /** Durably moves a synced file or directory here, ahead of the commit that names it. */
  async take(path: string): Promise<string> {
    const name = randomUUID();
    if (await mkdir(this.#dir, { recursive: true, mode: 0o700 }))
      await syncDirectory(dirname(this.#dir));
    await rename(path, this.pathOf(name));
    await Promise.all([syncDirectory(this.#dir), syncDirectory(dirname(path))]);
    return name;
  }

  /** Makes the record's directory hold the whole copy. */
  async replay(record: StandbyRecord, signal: AbortSignal): Promise<void> {
    const journal = record.journal && this.pathOf(record.journal);
    if (!journal || !(await machineFiles.exists(journal))) return;
    await this.#components.run(
      'replayJournal',
      { dir: this.pathOf(record.dir), journal },
      { signal },
    );
    await rm(journal);
  }

  /** Within `exclusive`: turns the copy into a volume. One rename fills that and voids the record, so a crash loses nothing. */
  async keep(record: StandbyRecord, reason: KeptCopy_Reason, signal: AbortSignal): Promise<void> {
    const { logger, volumes } = this.#components;
    await this.replay(record, signal);
    const path = dataPath(this.pathOf(record.dir));
    if (await keepStandby(volumes, { ...record, path }, reason))
      logger.info(
        { volume: record.name, keptAs: keptName(record.name, record.snapshotId) },
        'kept a standby copy',
      );
  }

  /** Whether a promotion has swapped the record's directory for the replaced volume's. */
  async isInstalled({ dir, promotedAs, snapshotId }: StandbyRecord): Promise<boolean> {
    return promotedAs !== undefined && !(await isPromoted(this.pathOf(dir), snapshotId));
  }

  /** Within `exclusive`: the only way to remove a copy. One that `reason` does not prove redundant becomes a volume. */
  async drop(
    volume: string,
    reason: DropReason,
    signal = new AbortController().signal,
  ): Promise<void> {
    const { logger, volumes } = this.#components;
    const record = this.catalog.get(volume);
    if (!record) return;
    if (reason.kind === 'void' || reason.kind === 'promoted') {
      const holds = reason.kind === 'void' ? this.isVoid(record) : this.isInstalled(record);
      if (!(await holds)) throw conflict(`the standby copy of ${volume} is not ${reason.kind}`);
    } else {
      const verdict = judgeStandby(volumes, record, reason);
      if (verdict !== 'delete') await this.keep(record, verdict, signal);
      else logger.info({ volume, reason: reason.kind }, 'removing a standby copy');
    }
    // The directory goes first: without its journal it would pass for a whole copy.
    await this.#components.staging.discardPath(this.pathOf(record.dir));
    this.catalog.forget(volume);
    if (await machineFiles.exists(this.#dir)) await syncDirectory(this.#dir);
    await this.removeUnused([record.journal]);
  }

  /** Removes those of `names` that no record has. */
  async removeUnused(names: readonly (string | undefined)[]): Promise<void> {
    const used = new Set(this.catalog.all().flatMap(({ dir, journal }) => [dir, journal]));
    for (const name of names) {
      if (name && !used.has(name)) await this.#components.staging.discardPath(this.pathOf(name));
    }
  }

  async #load(): Promise<void> {
    await this.catalog.load();
    for (const record of this.catalog.all()) {
      if (await this.isVoid(record)) await this.drop(record.name, { kind: 'void' });
    }
    const names = await readdir(this.#dir).catch((): string[] => []);
    // Without a catalog the directories may be whole copies, which a person can still use.
    if (names.includes(CATALOG_FILE))
      await this.removeUnused(names.filter((name) => name !== CATALOG_FILE));
  }
}

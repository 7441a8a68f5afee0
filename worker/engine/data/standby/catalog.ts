import { Mutex } from '../../../../common/async/semaphore.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import type { SnapshotVolume } from '../../../../common/data/backups/snapshot.ts';
import { decodeChecked, encodeChecked } from '../../../../common/system/storage/checksum.ts';
import { machineFiles } from '../../../../common/system/storage/files.ts';
import {
  listOf,
  mapOf,
  number,
  object,
  optional,
  string,
} from '../../../../common/system/storage/shape.ts';
import { StoredFormat } from '../../../../common/system/storage/stored-format.ts';
import { STAMP_SHAPE } from '../../volume/stamp-files.ts';

export interface OfferedVolume extends SnapshotVolume {
  /** The same only for the same files; '' if that is not known. */
  readonly fingerprint: string;
}

/** A complete standby copy. The record is void once its directory is gone. */
export interface StandbyRecord extends OfferedVolume {
  readonly snapshotId: string;
  readonly takenAtMs: number;
  /** These two are names in the catalog's directory. A journal that exists is part of the copy. */
  readonly dir: string;
  readonly journal?: string | undefined;
  /** The new generation, from the commit of a promotion until it is complete. */
  readonly promotedAs?: number | undefined;
}

const OFFERED_FIELDS = {
  name: string,
  stamp: STAMP_SHAPE,
  labels: mapOf(string),
  bytes: number,
  files: number,
  fingerprint: string,
};

/** One bad record would make the whole catalog unreadable. */
export function checkOffered(value: unknown): OfferedVolume {
  const { name, stamp, labels, bytes, files, fingerprint } = object<OfferedVolume>(OFFERED_FIELDS)(
    value,
    'snapshot',
  );
  return { name, stamp, labels, bytes, files, fingerprint };
}

const CATALOG_FORMAT = new StoredFormat<{ records: StandbyRecord[] }>({
  shape: object({
    records: listOf(
      object<StandbyRecord>({
        ...OFFERED_FIELDS,
        snapshotId: string,
        takenAtMs: number,
        dir: string,
        journal: optional(string),
        promotedAs: optional(number),
      }),
    ),
  }),
});

/** One file for all standby copies of a node, so that one rename commits any group of them. */
export class Catalog {
  readonly #path: string;
  readonly #lock = new Mutex();
  #records = new Map<string, StandbyRecord>();

  constructor(init: { path: string }) {
    this.#path = init.path;
  }

  async load(): Promise<void> {
    const name = this.#path;
    const text = await machineFiles.read(name);
    if (text === undefined) return;
    const damaged = (what: string) =>
      new SwarmError('SWM_DAMAGED', `${name}: ${what}`, {
        hint: 'Move its directory away, and the standby copies are made again.',
      });
    const { records } = CATALOG_FORMAT.load(() => decodeChecked(text), { name, damaged });
    this.#records = new Map(records.map((record) => [record.name, record]));
  }

  get(volume: string): StandbyRecord | undefined {
    return this.#records.get(volume);
  }

  all(): StandbyRecord[] {
    return [...this.#records.values()];
  }

  /** Needs no write, and so works on a full disk. */
  forget(volume: string): void {
    this.#records.delete(volume);
  }

  /** After a failure, `get` still agrees with the file. */
  async commit(changed: readonly StandbyRecord[], signal: AbortSignal): Promise<void> {
    const unlock = await this.#lock.acquire(signal);
    const names = new Set(changed.map(({ name }) => name));
    const records = [...this.all().filter(({ name }) => !names.has(name)), ...changed];
    const text = encodeChecked(CATALOG_FORMAT.stamp({ records }));
    const publish = () => {
      for (const record of changed) this.#records.set(record.name, record);
    };
    try {
      await machineFiles.write(this.#path, text, 0o600);
      publish();
    } catch (error) {
      // The write may have failed after its rename.
      if ((await machineFiles.read(this.#path)) === text) publish();
      throw error;
    } finally {
      unlock();
    }
  }
}

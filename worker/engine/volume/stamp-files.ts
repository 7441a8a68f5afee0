import { createHash } from 'node:crypto';
import { open, opendir, readdir, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { errorMessage, SwarmError } from '../../../common/base/errors.ts';
import { hasRemoteOptions } from '../../../common/data/volume-policy.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import type { Logger } from '../../../common/log/logger.ts';
import {
  removeTemporaries,
  syncDirectory,
  writeFileAtomic,
} from '../../../common/system/storage/atomic-file.ts';
import { decodeChecked, encodeChecked } from '../../../common/system/storage/checksum.ts';
import { machineFiles } from '../../../common/system/storage/files.ts';
import {
  boolean,
  listOf,
  number,
  object,
  oneOf,
  optional,
  string,
} from '../../../common/system/storage/shape.ts';
import { StoredFormat } from '../../../common/system/storage/stored-format.ts';
import {
  type DataSize,
  type KeptCopy,
  type Lineage,
  KeptCopy_Reason as Reason,
  VolumeStamp_State as State,
  type VolumeStamp,
} from '../../../proto/gen/swarm/volumes.ts';
import { syncFilesystemAsync } from '../../runtime/system/file-syscalls.ts';
import { RemoteMounts } from '../../runtime/system/remote-mounts.ts';
import type { DiskReserve } from '../disk/reserve.ts';
import type { StampEntry } from './stamp-rules.ts';
import type { Presence, StampStorage } from './stamp-table.ts';

export const STAMP_FILE = 'stamp.json';
/** syncfs(2) also waits for the containers' dirty pages, so it pays only for many stamps. */
const SINGLE_SYNCS_MAX = 64;

/** The statfs(2) types of kernel filesystems. */
const KERNEL_TYPES = Object.values({
  bpf: 0xcafe4a11,
  cgroup: 0x27e0eb,
  cgroup2: 0x63677270,
  debugfs: 0x64626720,
  devpts: 0x1cd1,
  hugetlbfs: 0x958458f6,
  mqueue: 0x19800202,
  proc: 0x9fa0,
  securityfs: 0x73636673,
  sysfs: 0x62656572,
  tracefs: 0x74726163,
});

export const SIZE_SHAPE = optional(object<DataSize>({ files: number, bytes: number }));

export const LINEAGE_SHAPE = optional(
  object<Lineage>({
    snapshots: number,
    branches: listOf(object({ id: string, first: number })),
    size: SIZE_SHAPE,
    peak: SIZE_SHAPE,
    lastFull: number,
    takenAtMs: number,
  }),
);

export const STAMP_SHAPE = object<VolumeStamp>({
  id: string,
  generation: number,
  state: oneOf(State.ACTIVE, State.OUTGOING, State.INCOMING, State.MOVED, State.SUPERSEDED),
  transfer: string,
  users: listOf(object({ service: string, slot: number, isPinned: boolean })),
  target: string,
  isRemote: boolean,
  origin: optional(object({ stack: string, sharedWith: listOf(string), hasOptions: boolean })),
  lineage: LINEAGE_SHAPE,
  kept: optional(
    object<KeptCopy>({
      volume: string,
      reason: oneOf(Reason.DIVERGED, Reason.UNKNOWN, Reason.EMPTIED),
      version: optional(object({ dataId: string, generation: number, lineage: LINEAGE_SHAPE })),
      backupId: string,
      cause: optional(number),
      keptAtMs: optional(number),
    }),
  ),
  lastWriteMs: optional(number),
});

type StoredStamp = StampEntry & { readonly name: string };

const STAMP_FORMAT = new StoredFormat<StoredStamp>({
  shape: object<StoredStamp>({
    name: string,
    stamp: STAMP_SHAPE,
    isProvisional: optional(boolean),
    isRebuilt: optional(boolean),
  }),
});

export interface StampFilesComponents {
  readonly logger: Logger;
  readonly reserve: Pick<DiskReserve, 'freeSpace'>;
  /** A volume's driver options; undefined if there is no such volume. */
  readonly optionsOf: (name: string) => Readonly<Record<string, string>> | undefined;
}

/** A volume's stamp is beside its `_data`, so that one rename replaces both. */
export class StampFiles implements StampStorage {
  readonly #components: StampFilesComponents;
  readonly #dir: string;
  readonly #bindsDir: string;
  #batch: { writes: number } | undefined;

  constructor(components: StampFilesComponents, init: { dir: string }) {
    this.#components = components;
    this.#dir = init.dir;
    // No volume can have this name.
    this.#bindsDir = join(init.dir, '.binds');
  }

  /** The stamped bind sources. Call it before the first write. */
  async *binds(): AsyncGenerator<string> {
    await removeTemporaries(this.#bindsDir);
    for (const file of await readdir(this.#bindsDir).catch(() => [])) {
      const path = join(this.#bindsDir, file);
      const stored = await readStamp(path).catch((error) => {
        this.#components.logger.warn(
          { path, err: errorMessage(error) },
          'ignoring an unreadable bind stamp',
        );
      });
      if (stored) yield stored.name;
    }
  }

  /** For the first start after an upgrade. The stamps that `create` writes must all be new. */
  async inBatch(create: () => Promise<unknown>): Promise<void> {
    const batch = { writes: 0 };
    this.#batch = batch;
    await create().finally(() => {
      this.#batch = undefined;
    });
    if (batch.writes <= SINGLE_SYNCS_MAX) return;
    const dir = await open(this.#dir);
    await syncFilesystemAsync(dir.fd).catch((error) => {
      this.#components.logger.warn({ err: errorMessage(error) }, 'failed to sync volume stamps');
    });
    await dir.close();
  }

  has(name: string): Promise<boolean> {
    return machineFiles.exists(this.#pathOf(name)).catch(() => true);
  }

  async read(name: string): Promise<StampEntry | undefined> {
    const stored = await readStamp(this.#pathOf(name));
    // A directory that was copied by hand is other data than its original.
    if (stored && stored.name !== name) throw new Error(`it is the stamp of ${stored.name}`);
    return stored;
  }

  write(name: string, entry: StampEntry): Promise<void> {
    return this.#write(this.#pathOf(name), { ...entry, name });
  }

  /** Writes into a directory that is about to become the volume's. */
  stage(dir: string, name: string, entry: StampEntry): Promise<void> {
    return this.#write(join(dir, STAMP_FILE), { ...entry, name });
  }

  remove(name: string): Promise<void> {
    return rm(this.#pathOf(name), { force: true });
  }

  async probe(name: string): Promise<Presence> {
    if (isBindName(name)) return probeBind(name).catch(() => 'missing');
    const options = this.#components.optionsOf(name);
    if (!options) return 'missing';
    // A stat of `_data` would enter whatever is mounted on it.
    const files = await readdir(join(this.#dir, name)).catch((): string[] => []);
    if (!files.includes('_data')) return 'missing';
    return hasRemoteOptions(options) ? 'remote' : 'local';
  }

  /** Looks at no more than `limit` entries, and follows no link. */
  async countFiles(name: string, limit: number): Promise<number> {
    const root = join(this.#dir, name, '_data');
    if (new RemoteMounts().alongOrBelow(root)) return limit;
    const pending = [root];
    let count = 0;
    for (let dir = pending.pop(); dir !== undefined; dir = pending.pop()) {
      for await (const entry of await opendir(dir)) {
        if (++count >= limit) return limit;
        if (entry.isDirectory()) pending.push(join(dir, entry.name));
      }
    }
    return count;
  }

  async #write(path: string, stored: StoredStamp): Promise<void> {
    const text = encodeChecked(STAMP_FORMAT.stamp(stored));
    if (this.#batch && ++this.#batch.writes > SINGLE_SYNCS_MAX)
      return writeFile(path, text, { flag: 'wx', mode: 0o600 });
    await writeFileAtomic(path, text).catch(async () => {
      // A full disk is a common reason for a move, which may use up the reserve.
      await this.#components.reserve.freeSpace(
        stored.stamp.state === State.ACTIVE ? {} : { spared: 0 },
      );
      await writeFileAtomic(path, text);
    });
    // The stamp's directory is new.
    if (stored.stamp.users.length === 0) await syncDirectory(dirname(dirname(path)));
  }

  #pathOf(name: string): string {
    if (!isBindName(name)) return join(this.#dir, name, STAMP_FILE);
    return join(this.#bindsDir, `${createHash('sha256').update(name).digest('hex')}.json`);
  }
}

async function readStamp(path: string): Promise<StoredStamp | undefined> {
  const text = await machineFiles.read(path);
  if (text === undefined) return undefined;
  const damaged = (what: string) => new SwarmError('SWM_DAMAGED', `${path}: ${what}`);
  return STAMP_FORMAT.load(() => decodeChecked(text), { name: path, damaged });
}

async function probeBind(path: string): Promise<Presence> {
  if (new RemoteMounts().along(path)) return 'remote';
  const stats = await stat(path);
  if (!stats.isDirectory() && !stats.isFile()) return 'remote';
  return KERNEL_TYPES.includes((await statfs(path)).type) ? 'remote' : 'local';
}

import { mkdirSync } from 'node:fs';
import { mkdir, opendir, rename } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { unlessAborted } from '../../../common/async/abort.ts';
import type { Clock } from '../../../common/async/clock.ts';
import { Listeners } from '../../../common/async/listeners.ts';
import { Mutex } from '../../../common/async/semaphore.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import { newHexId } from '../../../common/base/ids.ts';
import type { Random } from '../../../common/base/random.ts';
import { errorCode } from '../../../common/base/system-errors.ts';
import { originFrom } from '../../../common/data/volume-origin.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { syncDirectory } from '../../../common/system/storage/atomic-file.ts';
import type { VolumeOrigin, VolumeStamp } from '../../../proto/gen/swarm/volumes.ts';
import { checkConfigSize } from '../../runtime/config-size.ts';
import { RemoteMounts } from '../../runtime/system/remote-mounts.ts';
import type { DiskReserve } from '../disk/reserve.ts';
import { diskUsage } from '../disk/usage.ts';
import type { EventBus } from '../events.ts';
import type { FsHelper } from '../files/helper/fs-helper.ts';
import { volumeMount } from '../files/volume-mount.ts';
import type { Source } from '../files/volume-source.ts';
import { checkVolumeName } from '../names.ts';
import type { EngineDatabase } from '../record/database.ts';
import type { MountPoint, VolumeInfo, VolumesApi } from '../types.ts';
import { DeviceMounts } from './device-mounts.ts';
import { StampFiles } from './stamp-files.ts';
import type { StampEntry } from './stamp-rules.ts';
import { checkActive } from './stamp-rules.ts';
import { StampTable } from './stamp-table.ts';
import type { DeleteReason, VolumeTable, WriterName } from './types.ts';
import { readWriterNames, storeWriterNames } from './writer-names.ts';

/** Set on anonymous volumes; by default, prune removes only these. */
const ANONYMOUS_LABEL = 'com.docker.volume.anonymous';
const GENERATED_NAME = /^[0-9a-f]{64}$/;
const LOAD_CONCURRENCY = 32;

export interface VolumesComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly database: EngineDatabase;
  readonly events: EventBus;
  readonly reserve: DiskReserve;
  readonly fsHelper: FsHelper;
  /** From `data/install.ts`, which alone may delete or replace a volume's directory. */
  readonly deleteVolume: (
    volumes: VolumeTable,
    volume: VolumeInfo,
    reason: DeleteReason,
    forget: () => Promise<void>,
  ) => Promise<void>;
  readonly recreateMissing: (volumes: VolumeTable, name: string) => Promise<void>;
  /** Ids of the containers that mount a volume. */
  readonly users: (name: string) => readonly string[];
  /** Updates the containers that mount a renamed volume. */
  readonly repoint: (from: VolumeInfo, to: VolumeInfo) => Promise<void>;
}

/**
 * The local driver: each volume is a directory, with a device mounted on it if its options say so.
 */
export class Volumes implements VolumeTable {
  readonly stamps: StampTable;
  /** Emits a volume's name when its last container has stopped. */
  readonly unmounted = new Listeners<[string]>();
  readonly #stampFiles: StampFiles;
  readonly #components: VolumesComponents;
  readonly dir: string;
  readonly #volumes = new Map<string, VolumeInfo>();
  readonly #devices: DeviceMounts;
  readonly #filling = new Map<string, Mutex>();
  /** By volume: the containers that have acquired it. */
  readonly #mountedBy = new Map<string, Set<string>>();
  /** By volume: the end of its `whileUnused`. */
  readonly #locks = new Map<string, Promise<unknown>>();
  readonly #pinned = new Set<string>();
  /** A new volume of the same name waits for these, which would delete its stamp and files. */
  readonly #removals = new Map<string, Promise<unknown>>();

  constructor(components: VolumesComponents, init: { dir: string }) {
    this.#components = components;
    this.dir = init.dir;
    const optionsOf = (name: string) => this.#volumes.get(name)?.options;
    this.#stampFiles = new StampFiles({ ...components, optionsOf }, init);
    this.stamps = new StampTable({ ...components, storage: this.#stampFiles });
    this.#devices = new DeviceMounts({ ...components, locate: (path) => this.#locate(path) });
  }

  async load(): Promise<void> {
    await mkdir(this.dir, { recursive: true, mode: 0o700 });
    for (const volume of await this.#components.database.volumes()) {
      this.#volumes.set(volume.name, volume);
    }
    const pending = this.#volumes.values();
    const loadStamps = async () => {
      for (const volume of pending) {
        if (!isAnonymous(volume) || (await this.#stampFiles.has(volume.name)))
          await this.stamps.load(volume.name, evidentOrigin(volume));
      }
    };
    await this.#stampFiles.inBatch(() =>
      Promise.all(Array.from({ length: LOAD_CONCURRENCY }, loadStamps)),
    );
    for await (const path of this.#stampFiles.binds()) await this.stamps.load(path);
  }

  stampOf(name: string): VolumeStamp | undefined {
    return this.stamps.reported(name);
  }

  async create(spec: Parameters<VolumesApi['create']>[0]): Promise<VolumeInfo> {
    const { clock, database, events, random } = this.#components;
    const name = spec.name || newHexId(random);
    const driver = spec.driver || 'local';
    checkConfigSize('volume', { Driver: driver, Labels: spec.labels, DriverOpts: spec.options });
    checkSpec(name, driver, spec.options ?? {});
    while (this.#removals.has(name)) await this.#removals.get(name);
    const existing = this.#volumes.get(name);
    if (existing && !isAnonymous(existing)) await this.stamps.ensure(name, spec);
    if (existing) return existing;
    checkVolumeName(name);
    const mountpoint = join(this.dir, name, '_data');
    const volume: VolumeInfo = {
      name,
      driver,
      mountpoint,
      createdAt: clock.now(),
      labels: { ...(spec.name ? {} : { [ANONYMOUS_LABEL]: '' }), ...spec.labels },
      options: spec.options ?? {},
    };
    // Created and registered before the first await, so concurrent creates of a name share the
    // volume.
    mkdirSync(mountpoint, { recursive: true, mode: 0o755 });
    this.#volumes.set(name, volume);
    const labelled = originFrom(volume.labels, volume.options);
    const origin = { ...labelled, stack: spec.stack ?? labelled.stack };
    try {
      if (!isAnonymous(volume)) await this.stamps.ensure(name, { isProvisional: true, origin });
      await database.putVolume(volume);
    } catch (error) {
      this.#volumes.delete(name);
      throw error;
    }
    if (!spec.isProvisional) await this.stamps.use({ name });
    events.emit('volume', 'create', name, { driver });
    return volume;
  }

  recreate(name: string): Promise<void> {
    return this.#components.recreateMissing(this, name);
  }

  writerNames(name: string): readonly WriterName[] {
    const root = this.#localRoot(name);
    return root ? readWriterNames(root) : [];
  }

  setWriterNames(name: string, names: readonly WriterName[]): void {
    const root = this.#localRoot(name);
    if (root) storeWriterNames(root, names);
  }

  list(): readonly VolumeInfo[] {
    return [...this.#volumes.values()];
  }

  inspect(name: string): VolumeInfo {
    const volume = this.#volumes.get(name);
    if (!volume) throw new SwarmError('SWM_NOT_FOUND', `get ${name}: no such volume`);
    return volume;
  }

  has(name: string): boolean {
    return this.#volumes.has(name);
  }

  /** Like `inspect`, but refuses a volume whose data is mounted from elsewhere. */
  inspectPlain(name: string): VolumeInfo {
    const volume = this.inspect(name);
    if (isPlainDirectory(volume)) return volume;
    const message = `volume ${name} is mounted from a device, a host directory or a server`;
    throw new SwarmError('SWM_FAILED_PRECONDITION', message, {
      hint: 'Only volumes without driver options can be moved, backed up or restored.',
    });
  }

  /** The parent of a volume's `_data`. */
  directoryOf(name: string): string {
    checkVolumeName(name);
    return join(this.dir, name);
  }

  isMounted(name: string): boolean {
    return this.#mountedBy.has(name);
  }

  /** Throws SWM_CONFLICT while a container runs with the volume. */
  checkUnused(name: string): void {
    const ids = [...(this.#mountedBy.get(name) ?? [])].map((id) => id.slice(0, 12));
    if (ids.length === 0) return;
    throw new SwarmError(
      'SWM_CONFLICT',
      `volume ${name} is in use by container ${ids.join(', ')}`,
      {
        hint: 'Stop it first. For the tasks of a service, volume export and volume import have --stop.',
      },
    );
  }

  /** Runs `action` on an unused volume, which need not exist. Containers that start meanwhile wait. */
  async whileUnused<T>(name: string, action: () => Promise<T>): Promise<T> {
    while (this.#locks.has(name)) await this.#locks.get(name);
    this.checkUnused(name);
    const result = action().finally(() => this.#locks.delete(name));
    this.#locks.set(
      name,
      result.catch(() => undefined),
    );
    return result;
  }

  /** Like `whileUnused`, for background work: a removal waits for it instead of failing. */
  whilePinned<T>(name: string, action: () => Promise<T>): Promise<T> {
    return this.whileUnused(name, () => {
      this.#pinned.add(name);
      return action().finally(() => this.#pinned.delete(name));
    });
  }

  async prepare(volume: VolumeInfo, dir: string, entry: StampEntry): Promise<void> {
    await this.#stampFiles.stage(dir, volume.name, entry);
    await this.#components.database.putVolume(volume);
    this.#volumes.set(volume.name, volume);
  }

  /** A bind mount follows its renamed source. rename(2) refuses a target that has files. */
  async rename(from: string, to: Pick<VolumeInfo, 'name' | 'labels'>): Promise<void> {
    const source = this.inspectPlain(from);
    const { [ANONYMOUS_LABEL]: _, ...labels } = { ...source.labels, ...to.labels };
    const target = await this.create({ name: to.name, labels, isProvisional: true });
    await this.whileUnused(to.name, async () => {
      await rename(source.mountpoint, target.mountpoint).catch((error: unknown) => {
        // An earlier attempt was interrupted after this step.
        if (errorCode(error) !== 'ENOENT') throw error;
      });
      await syncDirectory(this.directoryOf(to.name));
      for (const user of this.#mountedBy.get(from) ?? []) this.#addMount(to.name, user);
      this.#mountedBy.delete(from);
      await this.#components.repoint(source, target);
    });
    await this.remove(from, true, 'replaced');
  }

  /** Throws unless the copy is active, after waiting briefly for a move to end. */
  async checkMountable(name: string, signal: AbortSignal): Promise<void> {
    await this.stamps.settle(name, this.#components.clock, signal);
    checkActive(name, this.stamps.get(name));
  }

  async remove(name: string, force: boolean, reason: DeleteReason = 'named'): Promise<void> {
    await this.#components.reserve.freeSpace({ spared: 0 });
    while (this.#pinned.has(name)) await this.#locks.get(name);
    if (force && !this.#volumes.has(name)) return;
    const volume = this.inspect(name);
    const users = this.users(name);
    if (users.length > 0) {
      const message = `remove ${name}: volume is in use - [${users.join(', ')}]`;
      throw new SwarmError('SWM_CONFLICT', message);
    }
    const { deleteVolume } = this.#components;
    const removal = deleteVolume(this, volume, reason, () => this.#forget(volume)).finally(() =>
      this.#removals.delete(name),
    );
    this.#removals.set(
      name,
      removal.catch(() => undefined),
    );
    await removal;
    this.#components.events.emit('volume', 'destroy', name, { driver: volume.driver });
  }

  async #forget(volume: VolumeInfo): Promise<void> {
    const { name } = volume;
    this.#volumes.delete(name);
    this.#filling.delete(name);
    await this.#components.database.deleteVolume(name).catch((error: unknown) => {
      if (!this.#volumes.has(name)) this.#volumes.set(name, volume);
      throw error;
    });
    await this.stamps.remove(name);
    // Otherwise the removal would delete the mounted filesystem's contents.
    await this.#devices.clear(volume);
  }

  users(name: string): readonly string[] {
    const transfer = this.#locks.has(name) && !this.#pinned.has(name) ? ['volume transfer'] : [];
    return [
      ...new Set([...this.#components.users(name), ...this.#devices.users(name), ...transfer]),
    ];
  }

  async size(name: string): Promise<number> {
    const volume = this.inspect(name);
    return isPlainDirectory(volume) ? diskUsage(volume.mountpoint) : -1;
  }

  async isBlank(name: string): Promise<boolean> {
    const volume = this.inspect(name);
    if (!isPlainDirectory(volume) || this.users(name).length > 0) return false;
    for await (const _ of await opendir(volume.mountpoint)) return false;
    return true;
  }

  async prune({
    all,
    selects,
  }: Parameters<VolumesApi['prune']>[0]): Promise<{ deleted: string[]; reclaimed: number }> {
    const deleted: string[] = [];
    let reclaimed = 0;
    for (const volume of this.list()) {
      const { labels, name } = volume;
      if (!all && !(ANONYMOUS_LABEL in labels)) continue;
      const isNeeded = () => !this.stamps.isPrunable(name, labels) || this.users(name).length > 0;
      if (!selects(volume) || isNeeded()) continue;
      const size = isPlainDirectory(volume) ? await diskUsage(volume.mountpoint) : 0;
      // A container may have started using it in the meantime.
      if (isNeeded()) continue;
      await this.remove(name, true, 'unused');
      reclaimed += size;
      deleted.push(name);
    }
    return { deleted, reclaimed };
  }

  /**
   * Acquires volumes for a container, mounting each that has a device on first use. Rolls back if
   * one fails.
   */
  async acquire(names: readonly string[], user: string, signal: AbortSignal): Promise<void> {
    try {
      for (const name of names) {
        do {
          await unlessAborted(Promise.resolve(this.#locks.get(name)), signal);
          await this.checkMountable(name, signal);
        } while (this.#locks.has(name));
        this.#addMount(name, user);
        await this.#devices.acquire(this.inspect(name), user, signal);
      }
    } catch (error) {
      await this.release(names, user);
      throw error;
    }
  }

  /** Acquires the volumes of a container that a previous daemon started. */
  adopt(names: readonly string[], user: string): void {
    for (const name of names) {
      this.#addMount(name, user);
      this.#devices.adopt(this.inspect(name), user);
    }
  }

  /** Unmounts a volume when its last user releases it. Idempotent. */
  async release(names: readonly string[], user: string): Promise<void> {
    for (const name of names) {
      this.#mountedBy.get(name)?.delete(user);
      if (this.#mountedBy.get(name)?.size === 0) {
        this.#mountedBy.delete(name);
        this.unmounted.emit(name);
      }
      const volume = this.#volumes.get(name);
      if (volume) await this.#devices.release(volume, user);
    }
  }

  /** Serializes the calls that populate a volume. */
  async whileFilling(name: string, signal: AbortSignal, fill: () => Promise<void>): Promise<void> {
    const lock = this.#filling.get(name) ?? new Mutex();
    this.#filling.set(name, lock);
    const unlock = await lock.acquire(signal);
    await fill().finally(unlock);
  }

  sourceOf({ image, source, type }: Pick<MountPoint, 'image' | 'source' | 'type'>): Source {
    if (image) return { path: source, base: image.root, isSubpath: true };
    return { ...this.#locate(source), isSubpath: type === 'volume' };
  }

  /** A directory that stays with the data, and cannot hang. A device covers `_data` only while it is in use. */
  #localRoot(name: string): string | undefined {
    const volume = isBindName(name) ? undefined : this.inspect(name);
    if (volume && Object.keys(volume.options).length > 0) return this.directoryOf(name);
    const path = volume?.mountpoint ?? name;
    return new RemoteMounts().along(path) ? undefined : path;
  }

  #addMount(name: string, user: string): void {
    this.#mountedBy.set(name, (this.#mountedBy.get(name) ?? new Set<string>()).add(user));
  }

  /** Confines a host path to the volume that it lies in: containers can modify its components. */
  #locate(path: string): Source {
    const clean = resolve(path);
    const base = clean
      .split('/')
      .map((name) => this.#volumes.get(name)?.mountpoint)
      .find((mountpoint) => mountpoint && clean.startsWith(`${mountpoint}/`));
    return base ? { path, base } : { path };
  }
}

/** Without a label, a volume of an earlier release may be a task's as well as an admin's. */
function evidentOrigin({ labels, options }: VolumeInfo): VolumeOrigin | undefined {
  const origin = originFrom(labels, options);
  return origin.stack || origin.hasOptions || origin.sharedWith.length > 0 ? origin : undefined;
}

function isAnonymous({ labels, name }: VolumeInfo): boolean {
  return ANONYMOUS_LABEL in labels && GENERATED_NAME.test(name);
}

/** Whether all of the volume's files are on the node's own disk, and so safe to walk. */
function isPlainDirectory({ mountpoint, options }: VolumeInfo): boolean {
  return Object.keys(options).length === 0 && !new RemoteMounts().alongOrBelow(mountpoint);
}

function checkSpec(name: string, driver: string, options: Record<string, string>): void {
  if (driver !== 'local') {
    const message = `error looking up volume plugin ${driver}: plugin "${driver}" not found`;
    throw new SwarmError('SWM_NOT_FOUND', message);
  }
  volumeMount(name, options);
}

import { mkdirSync } from 'node:fs';
import { mkdir, opendir } from 'node:fs/promises';
import { join, relative, resolve } from 'node:path';
import type { Clock } from '../../../common/async/clock.ts';
import { Mutex } from '../../../common/async/semaphore.ts';
import { checkConfigSize } from '../../../common/docker/config-size.ts';
import { errorMessage, SwarmError } from '../../../common/errors.ts';
import { newHexId } from '../../../common/ids.ts';
import type { Random } from '../../../common/random.ts';
import { HeldFile } from '../../runtime/held-file.ts';
import { isMounted } from '../../runtime/mount-table.ts';
import { RootedFs } from '../../runtime/rooted-fs.ts';
import type { EngineDatabase } from '../database.ts';
import type { DiskReserve } from '../disk-reserve.ts';
import { diskUsage } from '../disk-usage.ts';
import type { EventBus } from '../events.ts';
import { checkVolumeName } from '../names.ts';
import { removeTree } from '../remove-tree.ts';
import type { VolumeInfo, VolumesApi } from '../types.ts';
import { mountVolume, unmountVolume, volumeMount } from './volume-mount.ts';

/** Set on anonymous volumes; by default, prune removes only these. */
const ANONYMOUS_LABEL = 'com.docker.volume.anonymous';

export interface VolumesComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly database: EngineDatabase;
  readonly events: EventBus;
  readonly reserve: DiskReserve;
  /** Ids of the containers that mount a volume. */
  readonly users: (name: string) => readonly string[];
}

/**
 * The local driver: each volume is a directory, with a device mounted on it if its options say so.
 */
export class Volumes implements VolumesApi {
  readonly #components: VolumesComponents;
  readonly #dir: string;
  readonly #volumes = new Map<string, VolumeInfo>();
  readonly #mountedBy = new Map<string, Set<string>>();
  readonly #mounting = new Mutex();
  readonly #filling = new Map<string, Mutex>();

  constructor(components: VolumesComponents, init: { dir: string }) {
    this.#components = components;
    this.#dir = init.dir;
  }

  async load(): Promise<void> {
    await mkdir(this.#dir, { recursive: true, mode: 0o700 });
    for (const volume of await this.#components.database.volumes()) {
      this.#volumes.set(volume.name, volume);
    }
  }

  async create(spec: Parameters<VolumesApi['create']>[0]): Promise<VolumeInfo> {
    const { clock, database, events, random } = this.#components;
    const name = spec.name || newHexId(random);
    const driver = spec.driver || 'local';
    checkConfigSize('volume', { Driver: driver, Labels: spec.labels, DriverOpts: spec.options });
    checkSpec(name, driver, spec.options ?? {});
    const existing = this.#volumes.get(name);
    if (existing) return existing;
    checkVolumeName(name);
    const mountpoint = join(this.#dir, name, '_data');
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
    try {
      await database.putVolume(volume);
    } catch (error) {
      this.#volumes.delete(name);
      throw error;
    }
    events.emit('volume', 'create', name, { driver });
    return volume;
  }

  list(): readonly VolumeInfo[] {
    return [...this.#volumes.values()];
  }

  inspect(name: string): VolumeInfo {
    const volume = this.#volumes.get(name);
    if (!volume) throw new SwarmError('SWM_NOT_FOUND', `get ${name}: no such volume`);
    return volume;
  }

  async remove(name: string, force: boolean): Promise<void> {
    await this.#components.reserve.freeSpace({ spared: 0 });
    if (force && !this.#volumes.has(name)) return;
    const volume = this.inspect(name);
    const { driver, mountpoint } = volume;
    const users = this.users(name);
    if (users.length > 0) {
      const message = `remove ${name}: volume is in use - [${users.join(', ')}]`;
      throw new SwarmError('SWM_CONFLICT', message);
    }
    this.#volumes.delete(name);
    this.#filling.delete(name);
    await this.#components.database.deleteVolume(name).catch((error: unknown) => {
      if (!this.#volumes.has(name)) this.#volumes.set(name, volume);
      throw error;
    });
    // Otherwise the removal would delete the mounted filesystem's contents.
    unmountVolume(mountpoint);
    const volumes = HeldFile.at(this.#dir);
    await removeTree(volumes, name).finally(() => volumes.close());
    this.#components.events.emit('volume', 'destroy', name, { driver });
  }

  users(name: string): readonly string[] {
    return this.#components.users(name);
  }

  async size(name: string): Promise<number> {
    const { mountpoint, options } = this.inspect(name);
    return Object.keys(options).length > 0 ? -1 : diskUsage(mountpoint);
  }

  async isBlank(name: string): Promise<boolean> {
    const { mountpoint, options } = this.inspect(name);
    if (Object.keys(options).length > 0 || this.users(name).length > 0) return false;
    for await (const _ of await opendir(mountpoint)) return false;
    return true;
  }

  async prune({
    all,
    selects,
  }: Parameters<VolumesApi['prune']>[0]): Promise<{ deleted: string[]; reclaimed: number }> {
    const deleted: string[] = [];
    let reclaimed = 0;
    for (const volume of this.list()) {
      const { labels, mountpoint, name } = volume;
      if (!all && !(ANONYMOUS_LABEL in labels)) continue;
      if (!selects(volume) || this.users(name).length > 0) continue;
      const size = await diskUsage(mountpoint);
      // A container may have started using it in the meantime.
      if (this.users(name).length > 0) continue;
      await this.remove(name, true);
      reclaimed += size;
      deleted.push(name);
    }
    return { deleted, reclaimed };
  }

  /**
   * Acquires volumes for a container, mounting each that has a device on first use. Rolls back if
   * one fails.
   */
  async acquire(names: readonly string[], user: string): Promise<void> {
    const taken: string[] = [];
    try {
      for (const name of names) {
        await this.#mounting.run(() => this.#mount(this.inspect(name), user));
        taken.push(name);
      }
    } catch (error) {
      await this.release(taken, user);
      throw error;
    }
  }

  /** Unmounts a volume when its last user releases it. Idempotent. */
  async release(names: readonly string[], user: string): Promise<void> {
    for (const name of names) {
      await this.#mounting.run(async () => {
        const users = this.#mountedBy.get(name);
        if (!users?.delete(user) || users.size > 0) return;
        this.#mountedBy.delete(name);
        unmountVolume(this.inspect(name).mountpoint);
      });
    }
  }

  async #mount({ name, mountpoint, options }: VolumeInfo, user: string): Promise<void> {
    const wanted = volumeMount(name, options);
    if (!wanted) return;
    // A previous daemon run may have mounted it for a container that is still running.
    if (!isMounted(mountpoint)) {
      let device: HeldFile | undefined;
      try {
        if (this.contains(wanted.device)) device = this.hold(wanted.device);
        await mountVolume({ ...wanted, device: device?.path ?? wanted.device }, mountpoint);
      } catch (error) {
        const message = `error while mounting volume '${mountpoint}': ${errorMessage(error)}`;
        throw new SwarmError('SWM_INTERNAL', `failed to mount local volume: ${message}`);
      } finally {
        device?.close();
      }
    }
    const users = this.#mountedBy.get(name) ?? new Set();
    this.#mountedBy.set(name, users.add(user));
  }

  /** Runs `action` to populate a volume if it is empty. Calls are serialized. */
  async fill(name: string, action: (volume: HeldFile) => Promise<void>): Promise<void> {
    const turn = this.#filling.get(name) ?? new Mutex();
    this.#filling.set(name, turn);
    await turn.run(async () => {
      const volume = HeldFile.at(this.inspect(name).mountpoint);
      try {
        if ((await volume.names()).length === 0) await action(volume);
      } finally {
        volume.close();
      }
    });
  }

  /** Whether containers can modify a component of the host path `path`. */
  contains(path: string): boolean {
    return this.#around(path) !== undefined;
  }

  /** Opens the host path `path`. Symlinks inside a volume cannot escape it. */
  hold(path: string): HeldFile {
    const volume = this.#around(path);
    if (!volume) return HeldFile.at(path);
    const root = RootedFs.at(volume.mountpoint);
    try {
      return root.follow(relative(volume.mountpoint, path));
    } finally {
      root.close();
    }
  }

  #around(path: string): VolumeInfo | undefined {
    const clean = resolve(path);
    return this.list().find(({ mountpoint }) => clean.startsWith(`${mountpoint}/`));
  }
}

function checkSpec(name: string, driver: string, options: Record<string, string>): void {
  if (driver !== 'local') {
    const message = `error looking up volume plugin ${driver}: plugin "${driver}" not found`;
    throw new SwarmError('SWM_NOT_FOUND', message);
  }
  volumeMount(name, options);
}

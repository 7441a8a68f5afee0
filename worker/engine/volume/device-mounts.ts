import { realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Clock } from '../../../common/async/clock.ts';
import { endsWithin } from '../../../common/async/deadline.ts';
import { Mutex } from '../../../common/async/semaphore.ts';
import { errorMessage, isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import { unlessMissing } from '../../runtime/system/held-file.ts';
import { MountFlag } from '../../runtime/system/libc.ts';
import { isMounted, mountedPaths } from '../../runtime/system/mount-table.ts';
import { RemoteMounts } from '../../runtime/system/remote-mounts.ts';
import type { FsHelper } from '../files/helper/fs-helper.ts';
import { type VolumeMount, volumeMount } from '../files/volume-mount.ts';
import { remoteMountOf, type Source } from '../files/volume-source.ts';
import type { VolumeInfo } from '../types.ts';

const UNMOUNT_POLL_MS = 100;

export interface DeviceMountsComponents {
  readonly clock: Clock;
  readonly fsHelper: FsHelper;
  readonly locate: (path: string) => Source;
}

/** Keeps volumes that have a device mounted while they are used. Each volume has its own lock. */
export class DeviceMounts {
  readonly #parts: DeviceMountsComponents;
  /** By volume name. `users` includes those that still wait for the mount. */
  readonly #states = new Map<string, { lock: Mutex; users: Set<string> }>();

  constructor(components: DeviceMountsComponents) {
    this.#parts = components;
  }

  users(name: string): string[] {
    return [...(this.#states.get(name)?.users ?? [])];
  }

  /** Counts `user` without mounting anything. */
  adopt({ name, options }: VolumeInfo, user: string): void {
    if (volumeMount(name, options)) this.#stateOf(name).users.add(user);
  }

  /** Call `release` also if this fails. */
  async acquire(volume: VolumeInfo, user: string, signal: AbortSignal): Promise<void> {
    const wanted = volumeMount(volume.name, volume.options);
    if (!wanted) return;
    const { lock, users } = this.#stateOf(volume.name);
    users.add(user);
    const unlock = await lock.acquire(signal);
    try {
      if (!isMounted(canonical(volume))) await this.#mount(volume, wanted, signal);
    } finally {
      unlock();
    }
  }

  /** Unmounts the volume if `user` was its last one. */
  async release(volume: VolumeInfo, user: string): Promise<void> {
    const state = this.#states.get(volume.name);
    if (!state?.users.delete(user) || state.users.size > 0) return;
    await state.lock.run(async () => {
      if (state.users.size === 0) await this.#unmount(canonical(volume));
    });
  }

  /** Before a volume is deleted: unmounts everything in it, including mounts of other programs. */
  async clear(volume: VolumeInfo): Promise<void> {
    const { lock } = this.#stateOf(volume.name);
    this.#states.delete(volume.name);
    const top = canonical(volume);
    await lock.run(async () => {
      await this.#unmount(top);
      // Parents first: they take their submounts along.
      const below = mountedPaths().filter((path) => path.startsWith(`${top}/`));
      for (const path of below.sort()) await this.#unmount(path);
    });
  }

  #stateOf(name: string) {
    const state = this.#states.get(name) ?? { lock: new Mutex(), users: new Set<string>() };
    this.#states.set(name, state);
    return state;
  }

  async #mount(volume: VolumeInfo, wanted: VolumeMount, signal: AbortSignal): Promise<void> {
    const target = canonical(volume);
    const located = this.#parts.locate(wanted.device);
    const isBind = (wanted.flags & MountFlag.bind) !== 0;
    const device = isBind || located.base !== undefined ? located : undefined;
    // Mounting a block device can take long too: it may replay a journal.
    const other = wanted.type === 'tmpfs' ? undefined : target;
    const remote = isBind ? remoteMountOf(located, new RemoteMounts()) : other;
    try {
      await this.#parts.fsHelper.run('mountVolume', { wanted, device, target }, { remote, signal });
    } catch (error) {
      // A bind may be mounted without its flags.
      await this.#unmount(target);
      signal.throwIfAborted();
      if (isSwarmError(error, 'SWM_UNAVAILABLE')) throw error;
      const message = `error while mounting volume '${volume.mountpoint}': ${errorMessage(error)}`;
      throw new SwarmError('SWM_INTERNAL', `failed to mount local volume: ${message}`);
    }
  }

  /** Resolves once `target` is detached. umount(2) itself may go on waiting for a dead server. */
  async #unmount(target: string): Promise<void> {
    const { clock, fsHelper } = this.#parts;
    const count = () => mountedPaths().filter((path) => path === target).length;
    for (let stacked = count(); stacked > 0; stacked = count()) {
      const remote = new RemoteMounts().alongOrBelow(target);
      // A queue of its own: operations that hang on this mount must not delay its removal.
      const options = { remote: remote && `umount ${remote}` };
      const unmounted = fsHelper.run('unmountPath', { target }, options);
      while (!(await endsWithin(clock, UNMOUNT_POLL_MS, unmounted)) && count() >= stacked);
    }
  }
}

/** The volume's mount point as the mount table spells it: the state directory may be a symlink. */
function canonical({ mountpoint }: VolumeInfo): string {
  const parent = dirname(mountpoint);
  return join(unlessMissing(() => realpathSync(parent)) ?? parent, basename(mountpoint));
}

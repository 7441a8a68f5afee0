import { mkdirSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import { SwarmError } from '../../../../common/base/errors.ts';
import { shmOptions } from '../../../runtime/oci/mounts.ts';
import { MountFlag, mount, unmount } from '../../../runtime/system/libc.ts';
import { isMounted } from '../../../runtime/system/mount-table.ts';
import type { ContainerRecord } from '../../record/record.ts';
import { type RecordOf, sharedWith } from '../../record/shared-namespaces.ts';

const HOST_SHM = '/dev/shm';

/**
 * The /dev/shm of containers with a shareable IPC namespace. It is mounted on the host, so that
 * other containers can bind it and it survives a daemon restart.
 */
export class SharedMemory {
  readonly #dir: string;

  constructor(init: { dir: string }) {
    this.#dir = init.dir;
  }

  /** Returns the host path to mount at /dev/shm; '' for a private one. */
  open({ hostConfig, id }: ContainerRecord, recordOf: RecordOf): string {
    const { IpcMode, ShmSize = 0 } = hostConfig;
    if (IpcMode === 'host') return HOST_SHM;
    const owner = sharedWith(IpcMode);
    if (owner !== undefined) return this.#lent(owner, recordOf(owner)?.hostConfig.IpcMode);
    if (IpcMode !== 'shareable') return '';
    const path = join(this.#dir, id);
    mkdirSync(this.#dir, { recursive: true, mode: 0o700 });
    mkdirSync(path, { recursive: true });
    const flags = MountFlag.noSuid | MountFlag.noDev | MountFlag.noExec;
    if (!isMounted(path)) mount('shm', path, 'tmpfs', flags, shmOptions(ShmSize).join(','));
    return path;
  }

  /** Idempotent. Containers that have it mounted keep it. */
  close({ hostConfig, id }: ContainerRecord): void {
    if (hostConfig.IpcMode !== 'shareable') return;
    const path = join(this.#dir, id);
    if (!isMounted(path)) return;
    unmount(path);
    rmdirSync(path);
  }

  #lent(id: string, mode: string | undefined): string {
    if (mode === 'host') return HOST_SHM;
    const path = join(this.#dir, id);
    if (isMounted(path)) return path;
    throw new SwarmError('SWM_CONFLICT', `cannot join IPC namespace of container ${id}`, {
      hint: 'It must be created with --ipc shareable.',
    });
  }
}

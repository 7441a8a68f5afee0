import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ignoringErrors } from '../../common/base/system-errors.ts';
import { ROUTE_LIMITS } from '../../common/limits/routes.ts';
import { syscall } from '../kernel/syscalls.ts';

/** MS_NOSUID, MS_NODEV and MS_NOEXEC. */
const MOUNT_FLAGS = 2 | 4 | 8;
const MNT_DETACH = 2;
const EXIT_POLL_MS = 10;
const WORKER_FILES = ['pid', 'sock', 'json'] as const;

export const TABLE_FILE = 'table';

/** In the chroot: a symlink to the current worker's relay socket. */
export const CURRENT_RELAY = 'current';

/** In the chroot: the socket through which a worker reaches itself. */
export function fallbackSocket(id: string): string {
  return `f${id}`;
}

/** The proxy's tmpfs, which only root can read, and the HAProxy processes that have a PID file in it. */
export class ProxyDirectory {
  /** Contains only sockets. Its name is short, because socket paths are limited. */
  readonly chroot: string;
  readonly config: string;
  readonly #root: string;

  constructor(runDir: string) {
    this.#root = join(runDir, 'proxy');
    this.chroot = this.path('jail');
    this.config = this.path('config');
  }

  path(name: string): string {
    return join(this.#root, name);
  }

  workerFile(id: string, kind: (typeof WORKER_FILES)[number]): string {
    return this.path(`${id}.${kind}`);
  }

  relaySocket(id: string): string {
    return join(this.chroot, id);
  }

  /** Atomic, so that old workers always find a socket. */
  relayTo(id: string): void {
    const link = this.relaySocket(CURRENT_RELAY);
    rmSync(`${link}.new`, { force: true });
    symlinkSync(id, `${link}.new`);
    renameSync(`${link}.new`, link);
  }

  exists(): boolean {
    return existsSync(this.#root);
  }

  /** False after a reboot. */
  hasTable(): boolean {
    return existsSync(this.path(TABLE_FILE));
  }

  mount(): void {
    mountTmpfs(this.#root, 'mode=0700');
    // Bounds the access log while no daemon trims it.
    mountTmpfs(this.path('log'), `mode=0700,size=${4 * ROUTE_LIMITS.accessLog.max}`);
    mkdirSync(this.chroot, { recursive: true });
    chmodSync(this.chroot, 0o555);
  }

  /** Oldest first. */
  workerIds(): string[] {
    return readdirSync(this.#root)
      .flatMap((name) => /^(\d+)\.json$/.exec(name)?.[1] ?? [])
      .sort((a, b) => Number(a) - Number(b));
  }

  /** Undefined unless the worker runs. HAProxy writes the PID file after its last execve. */
  pidOf(id: string): number | undefined {
    const file = this.workerFile(id, 'pid');
    return ignoringErrors(['ENOENT', 'ESRCH'], () => {
      const pid = Number(readFileSync(file, 'utf8'));
      return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(file) ? pid : undefined;
    });
  }

  /** Kills the worker, and resolves when it has closed its sockets. */
  async removeWorker(id: string): Promise<void> {
    const pid = this.pidOf(id);
    if (pid) ignoringErrors(['ESRCH'], () => process.kill(pid, 'SIGKILL'));
    // A timer of the injected clock would not keep `swarmd tear-down` running.
    while (pid && hasOpenFiles(pid)) await sleep(EXIT_POLL_MS);
    rmSync(this.relaySocket(id), { force: true });
    rmSync(join(this.chroot, fallbackSocket(id)), { force: true });
    for (const kind of WORKER_FILES) rmSync(this.workerFile(id, kind), { force: true });
  }

  /** Kills all workers, and discards the keys and the access log. */
  async remove(): Promise<void> {
    if (!this.exists()) return;
    for (const id of this.workerIds()) await this.removeWorker(id);
    if (isMountPoint(this.#root)) syscall('umount2', this.#root, MNT_DETACH);
    rmSync(this.#root, { recursive: true, force: true });
  }
}

/** The threads of a killed process exit one by one, and the last one closes the files. */
function hasOpenFiles(pid: number): boolean {
  const status = ignoringErrors(['ENOENT', 'ESRCH'], () =>
    readFileSync(`/proc/${pid}/status`, 'utf8'),
  );
  return status !== undefined && !/^State:\s+Z.*^Threads:\s+1$/ms.test(status);
}

function mountTmpfs(path: string, options: string): void {
  mkdirSync(path, { recursive: true, mode: 0o700 });
  if (isMountPoint(path)) return;
  syscall('mount', 'tmpfs', path, 'tmpfs', MOUNT_FLAGS, Buffer.from(`${options}\0`));
}

function isMountPoint(path: string): boolean {
  return statSync(path).dev !== statSync(dirname(path)).dev;
}

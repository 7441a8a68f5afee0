import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  rmSync,
  statfsSync,
  writeFileSync,
} from 'node:fs';
import { ignoringErrors } from '../../common/base/system-errors.ts';
import { errnoError, syscall } from './syscalls.ts';
import { HOST, isKernelError, KernelError, type Netns } from './types.ts';

const CLONE_NEWNET = 0x40000000;
const MS_BIND = 0x1000;
const MNT_DETACH = 2;
/** The namespace of a socket, as a file descriptor. */
export const SIOCGSKNS = 0x894c;
/** The file system that a namespace is mounted from. */
const NSFS_MAGIC = 0x6e736673;
const SELF = '/proc/thread-self/ns/net';

/** The namespace that this process runs in. */
const OWN = '/proc/self/ns/net';

export interface NamespacesInit {
  /** Where names live, as for ip-netns(8). */
  directory?: string;
  /** The namespace that counts as the host's; default is the process's own. */
  host?: string;
}

/**
 * Named network namespaces. Everything here is synchronous and leaves the main thread where it was:
 * no other code of this process ever runs inside a namespace by accident.
 *
 * A name is a file on which the namespace is mounted. A file without a mount was left by a crash between
 * the two steps of creating a namespace, and counts as no namespace.
 */
export class Namespaces {
  readonly directory: string;
  readonly #host: string;
  readonly #home: number;

  constructor(init: NamespacesInit = {}) {
    this.directory = init.directory ?? '/run/netns';
    this.#host = init.host ?? OWN;
    this.#home = openSync(SELF, 'r');
    mkdirSync(this.directory, { recursive: true });
  }

  path(name: Netns): string {
    return name === HOST ? this.#host : `${this.directory}/${name}`;
  }

  /** Whether this process runs in it. */
  isOwn(name: Netns): boolean {
    return this.path(name) === OWN;
  }

  names(): Netns[] {
    return readdirSync(this.directory).filter((name) => this.exists(name));
  }

  exists(name: Netns): boolean {
    return name === HOST || isNamespace(this.path(name));
  }

  create(name: Netns): void {
    const path = this.path(name);
    if (existsSync(path)) {
      if (isNamespace(path)) {
        throw new KernelError('EEXIST', `network namespace ${name} already exists`);
      }
      rmSync(path, { force: true });
    }
    writeFileSync(path, '', { flag: 'wx', mode: 0o444 });
    try {
      syscall('unshare', CLONE_NEWNET);
      try {
        syscall('mount', SELF, path, 'none', MS_BIND, null);
      } finally {
        this.#goHome();
      }
    } catch (error) {
      rmSync(path, { force: true });
      throw error;
    }
  }

  /** Gives the namespace of a socket its name back. */
  restore(name: Netns, socket: number): void {
    const path = this.path(name);
    const fd = syscall('ioctl', socket, SIOCGSKNS, null);
    try {
      writeFileSync(path, '', { mode: 0o444 });
      syscall('mount', `/proc/self/fd/${fd}`, path, 'none', MS_BIND, null);
    } finally {
      closeSync(fd);
    }
  }

  remove(name: Netns): void {
    const path = this.path(name);
    if (!existsSync(path)) return;
    try {
      syscall('umount2', path, MNT_DETACH);
    } catch (error) {
      // EINVAL: a file that nothing is mounted on.
      if (!isKernelError(error, 'ENOENT', 'EINVAL')) throw error;
    }
    rmSync(path, { force: true });
  }

  /** Runs `fn`, which must be synchronous, inside the namespace. */
  inside<T>(name: Netns, fn: () => T): T {
    if (this.isOwn(name)) return fn();
    const fd = this.#openFile(name);
    try {
      syscall('setns', fd, CLONE_NEWNET);
    } catch (error) {
      // EINVAL: a file that nothing is mounted on.
      throw isKernelError(error, 'EINVAL') ? noNamespace(name) : error;
    } finally {
      closeSync(fd);
    }
    try {
      return fn();
    } finally {
      this.#goHome();
    }
  }

  /** The caller closes the descriptor. */
  open(name: Netns): number {
    if (!this.exists(name)) throw noNamespace(name);
    return this.#openFile(name);
  }

  close(): void {
    closeSync(this.#home);
  }

  #openFile(name: Netns): number {
    try {
      return openSync(this.path(name), 'r');
    } catch (error) {
      const { code, errno } = error as NodeJS.ErrnoException;
      if (code === 'ENOENT') throw noNamespace(name);
      throw errnoError(-(errno ?? 0), `opening the namespace ${name}`);
    }
  }

  /** A thread that cannot come back would run the whole daemon in a container's namespace. */
  #goHome(): void {
    try {
      syscall('setns', this.#home, CLONE_NEWNET);
    } catch (error) {
      console.error('cannot return to the original network namespace', error);
      process.abort();
    }
  }
}

function noNamespace(name: Netns): KernelError {
  return new KernelError('ENOENT', `there is no network namespace ${name}`);
}

function isNamespace(path: string): boolean {
  return ignoringErrors(['ENOENT'], () => statfsSync(path))?.type === NSFS_MAGIC;
}

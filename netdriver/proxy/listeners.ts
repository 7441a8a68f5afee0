import { closeSync, fstatSync } from 'node:fs';
import type { Clock } from '../../common/async/clock.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { portOwner } from '../kernel/sockets/port-owner.ts';
import { duplicateFrom } from '../kernel/sockets/shared-sockets.ts';
import { listenExclusively } from '../kernel/sockets/sockets.ts';
import { isKernelError } from '../kernel/types.ts';
import { DESCRIPTORS } from './haproxy.ts';
import type { WorkerRecord } from './saved-state.ts';

/** Finding a port's owner reads the descriptors of all processes. */
const OWNER_CACHE_MS = 60_000;
const CHANGE_PORT = {
  http: (busy: number) => `"swarmctl route config --http-port ${busy === 8080 ? 9080 : 8080}"`,
  https: (busy: number) => `"swarmctl route config --https-port ${busy === 8443 ? 9443 : 8443}"`,
} as const;

export interface HostListener {
  readonly port: number;
  readonly fd: number;
  readonly inode: number;
}

/**
 * The listening sockets in the host's namespace. All workers share them, and the daemon holds them
 * too, so connections queue in the backlog while a killed worker is replaced.
 */
export class HostListeners {
  readonly #clock: Clock;
  readonly #byPort = new Map<number, HostListener>();
  #conflict: { port: number; owner: string; expiresAt: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  adopt(pid: number, { listeners }: WorkerRecord): void {
    for (const [index, { port, inode }] of listeners.entries()) {
      const fd = duplicateFrom(pid, { fd: DESCRIPTORS.http + index, inode });
      this.#byPort.set(port, { port, fd, inode });
    }
  }

  /** Throws the cause and the remedy. */
  open(port: number, scheme: keyof typeof CHANGE_PORT): HostListener {
    try {
      const fd = this.#byPort.get(port)?.fd ?? listenExclusively(port);
      const listener = { port, fd, inode: fstatSync(fd).ino };
      this.#byPort.set(port, listener);
      if (this.#conflict?.port === port) this.#conflict = undefined;
      return listener;
    } catch (error) {
      const cause = isKernelError(error, 'EADDRINUSE')
        ? `it is in use by ${this.#ownerOf(port)}; stop that, or choose another port, as in ${CHANGE_PORT[scheme](port)}`
        : errorMessage(error);
      throw new Error(`cannot listen on port ${port}: ${cause}`);
    }
  }

  closeExcept(kept: WorkerRecord['listeners']): void {
    for (const { port, fd } of this.#byPort.values()) {
      if (kept.some((listener) => listener.port === port)) continue;
      closeSync(fd);
      this.#byPort.delete(port);
    }
  }

  #ownerOf(port: number): string {
    const now = this.#clock.monotonic();
    if (this.#conflict?.port !== port || this.#conflict.expiresAt < now) {
      const owner = portOwner('tcp', port) ?? 'another program';
      this.#conflict = { port, owner, expiresAt: now + OWNER_CACHE_MS };
    }
    return this.#conflict.owner.endsWith(`(pid ${process.pid})`)
      ? 'a container or service that publishes it (see "swarmctl ps"), or a listener of swarmd'
      : this.#conflict.owner;
  }
}

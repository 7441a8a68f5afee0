import { once } from 'node:events';
import { chmodSync, mkdirSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import { join, posix } from 'node:path';
import { errorMessage, SwarmError } from '../../../../common/base/errors.ts';
import { errorCode } from '../../../../common/base/system-errors.ts';
import { API_SOCKET_LIMITS } from '../../../../common/limits/api-socket.ts';
import type { Logger } from '../../../../common/log/logger.ts';
import {
  API_SOCKET_DIR,
  DOCKER_SOCKET,
  DOCKER_SOCKET_PARENTS,
} from '../../../../common/workloads/options/api-socket.ts';
import type { Mount } from '../../../../proto/gen/containerd/types.ts';
import { openRootfs } from '../../../runtime/rootfs.ts';
import { HeldFile, unlessMissing } from '../../../runtime/system/held-file.ts';
import type { ContainerRecord, InjectedPath } from '../../record/record.ts';
import type { MountPoint } from '../../types.ts';

const SOCKET_NAME = posix.basename(DOCKER_SOCKET);
/** Connections over the limit stay open until they have read their error; beyond this they are dropped. */
const BACKSTOP = 2 * API_SOCKET_LIMITS.perTask.max;

/** Receives a paused, half-open connection. It is destroyed when the container or the engine stops. */
export type AcceptApiConnection = (taskId: string, connection: Socket) => void;

interface Listening {
  readonly server: Server;
  readonly dir: HeldFile;
  readonly connections: Set<Socket>;
}

/**
 * Listens on the API socket of each running task that has one. The socket is alone in a directory that
 * the task mounts read-only, so the task cannot replace it or store anything on the host.
 */
export class ApiSockets {
  accept: AcceptApiConnection = (_taskId, connection) => connection.destroy();
  readonly #logger: Logger;
  readonly #dir: string;
  /** By container ID. */
  readonly #listening = new Map<string, Listening>();

  constructor(components: { logger: Logger }, init: { dir: string }) {
    this.#logger = components.logger;
    this.#dir = init.dir;
  }

  /** The mount that gives a container a socket. */
  mountOf(containerId: string): InjectedPath {
    return { source: join(this.#dir, containerId), target: API_SOCKET_DIR };
  }

  /** Call before the container starts. Does nothing for one without a socket. */
  async open({ id, injected, taskId }: ContainerRecord): Promise<void> {
    const { source } = this.mountOf(id);
    if (!injected.some((path) => path.source === source) || this.#listening.has(id)) return;
    // Closed to the host's users; inside the task, every user may connect.
    mkdirSync(source, { recursive: true, mode: 0o700 });
    chmodSync(source, 0o755);
    // Through a descriptor, because a socket's path is limited to 108 bytes.
    const dir = HeldFile.at(source);
    const path = `${dir.child(SOCKET_NAME)}`;
    const connections = new Set<Socket>();
    const server = createServer({ allowHalfOpen: true, pauseOnConnect: true }, (connection) => {
      connections.add(connection);
      connection.on('error', () => connection.destroy());
      connection.once('close', () => connections.delete(connection));
      this.accept(taskId, connection);
    });
    server.maxConnections = BACKSTOP;
    server.on('error', (error) => this.#warn(taskId, error));
    this.#listening.set(id, { server, dir, connections });
    rmSync(path, { force: true });
    await once(server.listen({ path, readableAll: true, writableAll: true }), 'listening');
  }

  /** Call when the container has no processes left. */
  close(containerId: string): void {
    this.#stopListening(containerId);
    rmSync(this.mountOf(containerId).source, { recursive: true, force: true });
  }

  /** After a daemon restart: listens again for the running containers, and removes the rest. */
  async resume(running: readonly ContainerRecord[]): Promise<void> {
    const kept = new Set(running.map(({ id }) => id));
    for (const id of unlessMissing(() => readdirSync(this.#dir)) ?? []) {
      if (!kept.has(id)) this.close(id);
    }
    for (const record of running) {
      await this.open(record).catch((error: unknown) => this.#warn(record.taskId, error));
    }
  }

  /** Keeps the directories, which running containers have mounted. */
  stop(): void {
    for (const id of this.#listening.keys()) this.#stopListening(id);
  }

  #stopListening(containerId: string): void {
    const listening = this.#listening.get(containerId);
    if (!listening) return;
    this.#listening.delete(containerId);
    // This unlinks the socket by the path that it was bound to, which needs the descriptor.
    listening.server.close();
    listening.dir.close();
    for (const connection of listening.connections) connection.destroy();
  }

  #warn(taskId: string, error: unknown): void {
    this.#logger.warn({ taskId, err: errorMessage(error) }, "a task's API socket failed");
  }
}

/** Links Docker's socket path to the mounted directory, in a `rootfs` that no process uses yet. */
export function linkApiSocket(rootfs: readonly Mount[], mountDir: string): void {
  const root = openRootfs(rootfs, mountDir);
  let parent: HeldFile | undefined;
  try {
    parent = root.ensure(posix.dirname(DOCKER_SOCKET), 'directory');
    const link = parent.child(SOCKET_NAME);
    rmSync(link, { force: true });
    symlinkSync(posix.join(API_SOCKET_DIR, SOCKET_NAME), link);
  } catch (cause) {
    const message = `cannot create ${DOCKER_SOCKET} in the image's filesystem: ${errorCode(cause)}`;
    throw new SwarmError('SWM_INVALID_ARGUMENT', message, { cause });
  } finally {
    parent?.close();
    root.close();
  }
}

/** Makes a tmpfs that would hide the link start with a copy of the files below it. */
export function keepingApiSocketLink(point: MountPoint): MountPoint {
  if (point.type !== 'tmpfs' || !DOCKER_SOCKET_PARENTS.includes(point.destination)) return point;
  return { ...point, tmpfsOptions: `${point.tmpfsOptions},tmpcopyup` };
}

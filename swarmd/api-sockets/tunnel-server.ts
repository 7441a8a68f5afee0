import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import type { Caller } from '../../common/api/access/roles.ts';
import { forbidden, SwarmError } from '../../common/base/errors.ts';
import { API_SOCKET_LIMITS } from '../../common/limits/api-socket.ts';
import type { AcceptApiTunnel, ApiTunnel, Commit, ManagerApi } from '../../manager/index.ts';
import { setCaller } from '../api/access/caller.ts';
import { type RequestListener, unboundApiServer } from '../api/listener.ts';
import { checkConnections } from './connection-limit.ts';
import { taskCaller } from './task-caller.ts';

type Store = Pick<ManagerApi, 'read' | 'readLocal' | 'subscribe'>;

export interface TunnelServerComponents {
  readonly manager: () => Store | undefined;
  /** This node's API; undefined until it has started. */
  readonly route: () => RequestListener | undefined;
}

/** The manager's end of API sockets: serves each tunnel with its task's role, while the task runs. */
export class TunnelServer {
  readonly #components: TunnelServerComponents;
  readonly #server = unboundApiServer((request, response) => this.#handle(request, response));
  readonly #callers = new WeakMap<Duplex, Caller>();
  readonly #byTask = new Map<string, Set<ApiTunnel>>();
  /** A promoted node gets a new manager, with a new store. */
  readonly #watched = new WeakSet<Store>();

  constructor(components: TunnelServerComponents) {
    this.#components = components;
  }

  readonly accept: AcceptApiTunnel = async (tunnel) => {
    const { nodeId, stream, taskId } = tunnel;
    const manager = this.#components.manager();
    if (!manager || !this.#components.route()) {
      throw new SwarmError('SWM_UNAVAILABLE', 'the manager is still starting');
    }
    // A follower may not have the task yet, and a manager without a quorum must not serve it.
    await manager.read(() => undefined);
    if (stream.destroyed) return;
    const caller = callerOn(manager, tunnel);
    if (!caller) {
      const message = `node ${nodeId} has no running task ${taskId} with an API socket`;
      throw forbidden(message);
    }
    const tunnels = this.#byTask.get(taskId) ?? new Set();
    checkConnections(API_SOCKET_LIMITS.perTask, tunnels.size);
    this.#byTask.set(taskId, tunnels.add(tunnel));
    stream.once('close', () => {
      tunnels.delete(tunnel);
      if (tunnels.size === 0) this.#byTask.delete(taskId);
    });
    if (!this.#watched.has(manager)) manager.subscribe((commit) => this.#revoke(manager, commit));
    this.#watched.add(manager);
    this.#callers.set(stream, caller);
    this.#server.emit('connection', stream);
  };

  #handle(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request;
    const caller = this.#callers.get(socket);
    const route = this.#components.route();
    if (!caller || !route) return void socket.destroy();
    setCaller(request, caller);
    // This manager may have lost its quorum: the client's next connection can go to another.
    response.once('finish', () => response.statusCode === 503 && socket.end());
    route(request, response);
  }

  #revoke(manager: Store, { changes, restored }: Commit): void {
    if (this.#byTask.size === 0) return;
    const taskIds = restored
      ? [...this.#byTask.keys()]
      : changes.flatMap((change) => (change.kind === 'task' ? [change.object.id] : []));
    for (const taskId of taskIds) {
      for (const tunnel of this.#byTask.get(taskId) ?? []) {
        const granted = this.#callers.get(tunnel.stream);
        if (!isDeepStrictEqual(callerOn(manager, tunnel), granted)) tunnel.stream.destroy();
      }
    }
  }
}

function callerOn(manager: Store, { nodeId, taskId }: ApiTunnel): Caller | undefined {
  return manager.readLocal((tx) => taskCaller(tx.get('task', taskId), nodeId));
}

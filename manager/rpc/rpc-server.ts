import type { Socket } from 'node:net';
import {
  Server,
  type ServerCredentials,
  type ServerInterceptor,
  type ServiceDefinition,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import type { Clock } from '../../common/async/clock.ts';
import { listenError } from '../../common/net/listen-error.ts';
import { GRPC_OPTIONS } from '../../common/system/grpc/options.ts';
import { AnonymousConnections } from './anonymous-connections.ts';
import { listenersOf } from './grpc-internals.ts';

const MAX_MESSAGE_BYTES = 16 * 1024 * 1024;
const SHUTDOWN_GRACE_MS = 300;
const FAILURE = { option: '--listen-addr', suspect: 'is Docker in swarm mode on this machine?' };

export interface RpcServerComponents {
  readonly clock: Clock;
  readonly security: { serverCredentials(): ServerCredentials };
  readonly interceptors: readonly ServerInterceptor[];
}

/** The one gRPC listener of a manager. */
export interface RpcListener {
  /** `definition` is what ts-proto exports as `<Name>Service`. */
  add<S extends UntypedServiceImplementation>(
    definition: Readonly<Record<string, unknown>>,
    implementation: S,
  ): void;
  /** Rejects with SWM_FAILED_PRECONDITION when the address, host:port, is not to be had. */
  listen(addr: string): Promise<void>;
  /** Lets calls under way finish, but not for long: streams of peers and agents have no end. */
  stop(): Promise<void>;
}

/** On a socket, with TLS. */
export class RpcServer implements RpcListener {
  readonly #components: RpcServerComponents;
  readonly #server: Server;
  /** Without channelz, `forceShutdown` of grpc-js closes none of them. */
  readonly #connections = new Set<Socket>();

  constructor(components: RpcServerComponents) {
    this.#components = components;
    this.#server = new Server({
      ...GRPC_OPTIONS,
      interceptors: [...components.interceptors],
      'grpc.max_receive_message_length': MAX_MESSAGE_BYTES,
      // A node gets all its tasks, secrets and configs in one message. The store's limits bound it.
      'grpc.max_send_message_length': -1,
      'grpc-node.flow_control_window': 1024 * 1024,
    });
  }

  add<S extends UntypedServiceImplementation>(
    definition: Readonly<Record<string, unknown>>,
    implementation: S,
  ): void {
    this.#server.addService(definition as unknown as ServiceDefinition, implementation);
  }

  listen(addr: string): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#server.bindAsync(addr, this.#components.security.serverCredentials(), (error) => {
        if (error) return reject(listenError(addr, error, FAILURE));
        const anonymous = new AnonymousConnections(this.#components.clock);
        try {
          for (const listener of listenersOf(this.#server)) {
            listener.on('connection', (socket: Socket) => this.#track(socket));
            anonymous.watch(listener);
          }
          resolve();
        } catch (cause) {
          reject(cause);
        }
      });
    });
  }

  stop(): Promise<void> {
    return new Promise((resolve) => {
      const force = this.#components.clock.setTimer(SHUTDOWN_GRACE_MS, () => {
        this.#server.forceShutdown();
        for (const socket of this.#connections) socket.destroy();
        resolve();
      });
      this.#server.tryShutdown(() => {
        force.cancel();
        resolve();
      });
    });
  }

  #track(socket: Socket): void {
    this.#connections.add(socket);
    socket.once('close', () => this.#connections.delete(socket));
  }
}

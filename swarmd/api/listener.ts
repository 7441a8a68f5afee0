import { once } from 'node:events';
import { chmod, chown, rm } from 'node:fs/promises';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { ListenOptions, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Startable } from '../../common/async/startable.ts';
import { invalid } from '../../common/base/errors.ts';
import { errorCode } from '../../common/base/system-errors.ts';
import { REQUEST_LIMITS } from '../../common/limits/http.ts';
import { type ListenFailure, listenError } from '../../common/net/listen-error.ts';
import { isSocketListening } from '../../common/net/socket-probe.ts';
import type { TlsIdentity } from '../../common/net/tls-files.ts';
import { isAccessUnit } from '../../manager/index.ts';
import { drainAfterResponse, refuseConnection } from './http/early-response.ts';
import { promoteToUpgrade, upgradeListener } from './http/upgrade.ts';

/** Where the API is served. */
export type ListenAddress =
  | { readonly kind: 'unix'; readonly path: string; readonly gid?: number | undefined }
  /** A Unix socket that listens already, and goes on when this process has ended. */
  | {
      readonly kind: 'passed';
      readonly fd: number;
      /** Without it, the socket unit decides the file's group. */
      readonly group?: { readonly path: string; readonly gid: number };
    }
  | {
      readonly kind: 'tcp';
      readonly host: string;
      /** 0 is any free port. */
      readonly port: number;
      /** Clients need a certificate that `ca` signed. */
      readonly tls?: TlsIdentity;
    };

const API: ListenFailure = { component: 'the API', option: '--host' };

export type RequestListener = (request: IncomingMessage, response: ServerResponse) => void;

/** One socket that takes requests, upgrades included. */
export class Listener implements Startable {
  readonly #address: ListenAddress;
  readonly #server: Server;
  readonly #sockets = new Set<Duplex>();
  readonly #role: ListenFailure;

  /**
   * `role` says, in the message when `address` cannot be opened, who wanted it. `apiServer` is for an
   * API listener with TLS settings and limits of its own.
   */
  constructor(
    route: RequestListener,
    address: ListenAddress,
    role: ListenFailure = API,
    apiServer?: Server,
  ) {
    this.#address = address;
    this.#role = role;
    this.#server = apiServer ?? serverFor(address, role === API ? HEADER_LIMIT : {});
    // Others may be open to everybody, and keep the limits of Node.
    if (role === API || apiServer) handleApiRequests(this.#server, route);
    else this.#server.on('request', route);
    this.#server.on('connection', (socket: Socket) => {
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
    });
  }

  /** The port of a TCP listener; 0 for a unix socket. */
  get port(): number {
    const address = this.#server.address();
    return typeof address === 'object' && address ? address.port : 0;
  }

  /** Rejects with SWM_FAILED_PRECONDITION when the address cannot be opened. */
  async start(): Promise<void> {
    const address = this.#address;
    if (address.kind === 'tcp') {
      const { host, port } = address;
      await this.#listen({ host, port }, `${host}:${port}`);
      return;
    }
    if (address.kind === 'passed') {
      await this.#listen({ fd: address.fd }, `systemd socket ${address.fd}`);
      if (address.group) await chown(address.group.path, 0, address.group.gid);
      return;
    }
    // A socket that a killed daemon left behind would be in the way; one that answers is in use.
    if (await isSocketListening(address.path)) {
      throw listenError(address.path, new Error('EADDRINUSE'), this.#role);
    }
    await rm(address.path, { force: true });
    await this.#listen({ path: address.path }, address.path);
    await chmod(address.path, 0o660);
    if (address.gid !== undefined) await chown(address.path, 0, address.gid);
  }

  async stop(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  async #listen(options: ListenOptions | { fd: number }, where: string): Promise<void> {
    await once(this.#server.listen(options), 'listening').catch((error: unknown) => {
      throw listenError(where, error, this.#role);
    });
  }
}

/** A server of the API for connections that it is given, from wherever they come. */
export function unboundApiServer(route: RequestListener): Server {
  const server = createServer(HEADER_LIMIT);
  handleApiRequests(server, route);
  return server;
}

function handleApiRequests(server: Server, route: RequestListener): void {
  const responses = new WeakMap<Duplex, ServerResponse>();
  server.on('request', (request, response) => {
    if (promoteToUpgrade(request, response)) return;
    responses.set(request.socket, response);
    drainAfterResponse(request, response);
    route(request, response);
  });
  server.on('clientError', (error: NodeJS.ErrnoException, socket) => {
    const isParseError = errorCode(error).startsWith('HPE_');
    // The parser reports its error again for each chunk that a lingering close discards.
    if (isParseError && socket.writableEnded) return;
    const isBusy = responses.get(socket)?.writableFinished === false;
    if (isParseError && socket.writable && !isBusy) refuseConnection(socket, malformed(error));
    else socket.destroy();
  });
  server.on('upgrade', upgradeListener(route));
  // Long answers (logs, events, attach) have no end in time, and neither have long uploads.
  server.requestTimeout = 0;
  // Clients keep a connection for their next request; closing it under them loses that request.
  server.keepAliveTimeout = 0;
}

/**
 * Filters with many names and the tokens of registries are longer than Node's 16 KiB, and dockerode
 * repeats a whole config in the query when it creates one.
 */
const HEADER_LIMIT = { maxHeaderSize: REQUEST_LIMITS.headerBytes.max };

function malformed({ code, message }: NodeJS.ErrnoException): Error {
  return invalid(
    code === 'HPE_HEADER_OVERFLOW'
      ? `the URL and headers of the request are over the limit of ${HEADER_LIMIT.maxHeaderSize} bytes`
      : `malformed HTTP request: ${message}`,
  );
}

function serverFor(address: ListenAddress, limits: { maxHeaderSize?: number }): Server {
  if (address.kind !== 'tcp' || !address.tls) return createServer(limits);
  const clients = { requestCert: true, rejectUnauthorized: true };
  // As with plain HTTP: who has ended the input of a container still gets its output.
  const server = createTlsServer({ ...limits, ...address.tls, ...clients, allowHalfOpen: true });
  // This port gives root access, and `--tlscacert` may be the CA that also signs users' certificates.
  return server.prependListener('secureConnection', (socket) => {
    if (isAccessUnit(socket.getPeerCertificate().subject?.OU)) socket.destroy();
  });
}

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { statSync } from 'node:fs';
import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import type { Startable } from '../../common/async/startable.ts';
import { errorMessage, SwarmError } from '../../common/base/errors.ts';
import { PEM, readTextFile } from '../../common/formats/text-file.ts';
import { CONFIG_FILE_LIMITS } from '../../common/limits/config-file.ts';
import { DASHBOARD_LIMITS } from '../../common/limits/dashboard.ts';
import { listenError } from '../../common/net/listen-error.ts';
import { joinHostPort } from '../machine/addresses.ts';
import type { DashboardEndpoint } from '../options/dashboard-options.ts';
import type { AnonymousConnections } from '../user-api/anonymous-connections.ts';
import {
  ServerCertificate,
  type ServerCertificateComponents,
} from '../user-api/server-certificate.ts';

const ROLE = { component: 'the dashboard', option: '--dashboard-addr' };
const WILDCARDS = ['', '0.0.0.0', '::'];
const HANDSHAKE_TIMEOUT_MS = 10_000;
const WORLD_READABLE = 0o004;

export interface TlsPortComponents extends ServerCertificateComponents {
  readonly anonymous: AnonymousConnections;
  /** Rejects if this node cannot serve the dashboard now. */
  readonly accept: (socket: TLSSocket) => Promise<void>;
}

/** `--dashboard-addr`. It asks for no client certificate, which would make browsers prompt for one. */
export class TlsPort implements Startable {
  readonly #components: TlsPortComponents;
  readonly #endpoint: DashboardEndpoint;
  readonly #names: readonly string[];
  readonly #server: Server = createServer({
    handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
    noDelay: true,
  });
  readonly #sockets = new Set<Socket>();
  #certificate: ServerCertificate | undefined;

  constructor(components: TlsPortComponents, endpoint: DashboardEndpoint) {
    this.#components = components;
    this.#endpoint = endpoint;
    this.#names = [endpoint.name ?? '', endpoint.host].filter((name) => !WILDCARDS.includes(name));
    this.#server.maxConnections = DASHBOARD_LIMITS.connections.max;
    this.#server.on('connection', (socket: Socket) => {
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
      components.anonymous.add(socket);
    });
    // Node.js only reports a handshake timeout.
    this.#server.on('tlsClientError', (_error, socket) => socket.destroy());
    this.#server.on('secureConnection', (socket) => {
      socket.disableRenegotiation();
      socket.on('error', () => socket.destroy());
      components.accept(socket).catch((error) => {
        components.logger.debug({ err: errorMessage(error) }, 'refused a connection');
        socket.destroy();
      });
    });
  }

  get url(): string {
    const [host = this.#components.node.state().nodeAddr] = this.#names;
    return `https://${joinHostPort(host, this.#endpoint.port)}`;
  }

  async start(): Promise<void> {
    const { host, port, files } = this.#endpoint;
    this.readCertificate();
    await once(this.#server.listen({ host, port }), 'listening').catch((error) => {
      throw listenError(joinHostPort(host, port), error, ROLE);
    });
    if (files) return;
    this.#certificate = new ServerCertificate(this.#components, {
      names: this.#names,
      onChange: async (tls) => this.#server.setSecureContext(tls ?? {}),
    });
    await this.#certificate.start();
  }

  /** Loads the administrator's certificate, if there is one. A failure leaves the previous one in use. */
  readCertificate(): void {
    const { files } = this.#endpoint;
    if (!files) return;
    try {
      if (statSync(files.key).mode & WORLD_READABLE)
        throw new Error(`the key is world-readable. Run: chmod 600 ${files.key}`);
      const read = (path: string) => readTextFile(path, CONFIG_FILE_LIMITS.clientFile, PEM);
      const tls = { cert: read(files.cert), key: read(files.key) };
      if (!new X509Certificate(tls.cert).checkPrivateKey(createPrivateKey(tls.key))) {
        throw new Error('the key does not match the certificate');
      }
      this.#server.setSecureContext(tls);
    } catch (cause) {
      const message = `cannot use --dashboard-cert ${files.cert} with --dashboard-key ${files.key}: ${errorMessage(cause)}`;
      throw new SwarmError('SWM_INVALID_ARGUMENT', message, { cause });
    }
  }

  async stop(): Promise<void> {
    await this.#certificate?.stop();
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }
}

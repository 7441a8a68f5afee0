import { createServer, type Server } from 'node:https';
import type { Socket } from 'node:net';
import type { AuditRecorder } from '../../common/api/access/audit.ts';
import type { Startable } from '../../common/async/startable.ts';
import { USER_LIMITS } from '../../common/limits/users.ts';
import { checkManagerPrecondition } from '../api/access/manager-precondition.ts';
import { rejectBrowserRequests } from '../api/http/browser-guard.ts';
import { Listener, type RequestListener } from '../api/index.ts';
import { UserAuthenticator } from '../api/users/authenticator.ts';
import { type HostPort, joinHostPort } from '../machine/addresses.ts';
import { AnonymousConnections } from './anonymous-connections.ts';
import { requireUser } from './authenticate.ts';
import {
  ServerCertificate,
  type ServerCertificateComponents,
  type ServerTls,
} from './server-certificate.ts';

const ROLE = { component: 'the user API', option: '--user-api-addr' };
const WILDCARDS = ['', '0.0.0.0', '::'];
/** Client certificates are pinned in the store, so TLS only has to prove possession of the key. */
const CLIENTS = { requestCert: true, rejectUnauthorized: false, ca: [] };

export interface UserApiComponents extends ServerCertificateComponents {
  /** The cluster API where it is enabled, otherwise the node's. */
  readonly route: RequestListener;
  readonly audit?: AuditRecorder | undefined;
}

export interface UserApiInit {
  readonly address: HostPort;
  readonly sans: readonly string[];
  /** More SANs, from the cluster's setting. */
  readonly storedNames?: () => readonly string[];
}

/** The TLS port for users. It is open exactly while this node is a manager. */
export class UserApi implements Startable {
  readonly #components: UserApiComponents;
  readonly #address: HostPort;
  readonly #names: readonly string[];
  readonly #certificate: ServerCertificate;
  #open: { readonly server: Server; readonly listener: Listener } | undefined;

  constructor(components: UserApiComponents, { address, sans, storedNames }: UserApiInit) {
    this.#components = components;
    this.#address = address;
    this.#names = WILDCARDS.includes(address.host) ? sans : [...sans, address.host];
    const own = this.#names;
    this.#certificate = new ServerCertificate(components, {
      get names() {
        return [...own, ...(storedNames?.() ?? [])];
      },
      onChange: (tls) => (tls ? this.#serve(tls) : this.#close()),
    });
  }

  /** The address for Docker contexts. */
  get host(): string {
    const [host = this.#components.node.state().nodeAddr] = this.#names;
    return `tcp://${joinHostPort(host, this.#address.port)}`;
  }

  warnings(): string[] {
    const { problem } = this.#certificate;
    return problem ? [`WARNING: user API: ${problem}`] : [];
  }

  start(): Promise<void> {
    return this.#certificate.start();
  }

  async stop(): Promise<void> {
    await this.#certificate.stop();
    await this.#close();
  }

  async #serve(tls: ServerTls): Promise<void> {
    if (this.#open) return this.#open.server.setSecureContext({ ...tls, ca: CLIENTS.ca });
    const { clock, route, audit } = this.#components;
    const anonymous = new AnonymousConnections(clock);
    const server = userServer(tls, anonymous);
    const address = { kind: 'tcp', ...this.#address, tls: { ...tls, ca: '' } } as const;
    const users = new UserAuthenticator(this.#components);
    const checkPrecondition = checkManagerPrecondition.bind(undefined, this.#components);
    const authenticated = requireUser({ users, anonymous, audit, checkPrecondition }, route);
    const guarded = rejectBrowserRequests(authenticated, address);
    const listener = new Listener(guarded, address, ROLE, server);
    await listener.start();
    this.#open = { server, listener };
    this.#components.logger.info({ host: this.host }, 'serving users');
  }

  async #close(): Promise<void> {
    await this.#open?.listener.stop();
    this.#open = undefined;
  }
}

function userServer(tls: ServerTls, anonymous: AnonymousConnections): Server {
  const { max } = USER_LIMITS.headerBytes;
  // Half-open, so that a client that has ended a container's input still gets its output.
  const server = createServer({ ...tls, ...CLIENTS, maxHeaderSize: max, allowHalfOpen: true });
  server.on('connection', (socket: Socket) => anonymous.add(socket));
  server.on('secureConnection', (socket) => socket.disableRenegotiation());
  // The body of an upgrade request is buffered before the request is authenticated.
  server.on('upgrade', ({ headers }, socket) => {
    if (Number(headers['content-length']) > max) socket.destroy();
  });
  return server;
}

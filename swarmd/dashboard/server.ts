import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { DASHBOARD_PATHS as PATHS } from '../../common/api/dashboard.ts';
import { onAbort } from '../../common/async/abort.ts';
import type { Timer } from '../../common/async/clock.ts';
import { forbidden, SwarmError } from '../../common/base/errors.ts';
import { DASHBOARD_LIMITS } from '../../common/limits/dashboard.ts';
import { setCaller } from '../api/access/caller.ts';
import { drainAfterResponse, refuseConnection } from '../api/http/early-response.ts';
import { httpErrorOf, notFound } from '../api/http/errors.ts';
import type { RequestListener } from '../api/index.ts';
import { crossSiteReason, DATA_HEADERS, type Scheme } from './browser-policy.ts';
import { type LoginComponents, logIn, logOut, sessionInfo } from './login.ts';
import type { LoginsFile } from './logins-file.ts';
import { type Session, Sessions } from './sessions.ts';
import { type StateComponents, StateStreams } from './state/state-streams.ts';
import { readStaticFiles, type StaticFiles, sendStaticFile } from './static-files.ts';
import { bridgeTerminal } from './terminal.ts';
import { type SocketHandler, socketKey, type Upgrade, WebSockets } from './web-sockets.ts';

/** Each new connection of a tunnel may cost an SSH login. */
const KEEP_ALIVE_MS = 120_000;

export interface ServerComponents extends StateComponents, Omit<LoginComponents, 'sessions'> {
  /** The cluster API. */
  readonly route: RequestListener;
  readonly file: LoginsFile;
}

interface Connection {
  readonly scheme: Scheme;
  /** Closes the connection unless a session uses it first. */
  readonly anonymousTimeout: Timer;
}

/** Serves the page, and the API to its sessions. A connection itself has no rights. */
export class DashboardServer {
  readonly sessions: Sessions;
  readonly #components: ServerComponents;
  readonly #files: StaticFiles;
  readonly #http: Server = createServer({ keepAliveTimeout: KEEP_ALIVE_MS });
  readonly #connections = new Map<Duplex, Connection>();
  readonly #sockets: WebSockets;
  readonly #streams: StateStreams;

  static async load(components: ServerComponents, directory: string): Promise<DashboardServer> {
    const files = await readStaticFiles(directory);
    return new DashboardServer(
      components,
      files,
      new Sessions(components, await components.file.load()),
    );
  }

  private constructor(components: ServerComponents, files: StaticFiles, sessions: Sessions) {
    this.#components = components;
    this.#files = files;
    this.sessions = sessions;
    this.#sockets = new WebSockets(components.clock);
    this.#streams = new StateStreams(components);
    this.#http.on('request', (request, response) => {
      this.#handle(request, response).catch((error) => sendError(response, error));
    });
    this.#http.on('upgrade', (request, socket, head) => {
      this.#upgrade({ request, socket, head }).catch((error) => refuseConnection(socket, error));
    });
  }

  /** `scheme` is the one in the browser's address bar. */
  accept(socket: Duplex, scheme: Scheme): void {
    if (socket.destroyed) return;
    const timeoutMs = DASHBOARD_LIMITS.anonymous.max * 1000;
    const anonymousTimeout = this.#components.clock.setTimer(timeoutMs, () => socket.destroy());
    this.#connections.set(socket, { scheme, anonymousTimeout });
    socket.on('error', () => socket.destroy());
    socket.once('close', () => {
      anonymousTimeout.cancel();
      this.#connections.delete(socket);
    });
    this.#http.emit('connection', socket);
    socket.resume();
  }

  stop(): void {
    this.sessions.stop();
    for (const socket of this.#connections.keys()) socket.destroy();
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    for (const [name, value] of Object.entries(DATA_HEADERS)) response.setHeader(name, value);
    drainAfterResponse(request, response);
    this.#refuseCrossSite(request);
    const { url = '/', method } = request;
    const [path = ''] = url.split('?');
    const isApi = path.startsWith(`${PATHS.api}/`);
    if (!isApi && path !== PATHS.session)
      return sendStaticFile(this.#files, path, request, response);
    const components = { ...this.#components, sessions: this.sessions };
    if (!isApi && method === 'POST')
      return sendJson(response, 200, await logIn(components, request));
    const key = request.headers.authorization?.replace(/^Bearer /, '') ?? '';
    if (!isApi && method === 'DELETE') {
      return sendJson(
        response,
        200,
        (await logOut(components, request, key)) ?? refuseKey(response),
      );
    }
    const session = (await this.#authenticate(request, key)) ?? refuseKey(response);
    if (!isApi) sendJson(response, 200, sessionInfo(session));
    else if (!response.destroyed) this.#forward(session, request, response);
  }

  #forward(session: Session, request: IncomingMessage, response: ServerResponse): void {
    response.once(
      'close',
      onAbort(session.signal, () => response.destroy()),
    );
    // The cluster API passes headers on to other nodes.
    delete request.headers.authorization;
    request.url = request.url?.slice(PATHS.api.length);
    setCaller(request, session.caller);
    this.#components.route(request, response);
  }

  async #upgrade(upgrade: Upgrade): Promise<void> {
    const { request } = upgrade;
    this.#refuseCrossSite(request);
    const session = (await this.#authenticate(request, socketKey(request))) ?? refuseKey();
    this.#sockets.accept(upgrade, session, this.#handlerFor(request, session));
  }

  #handlerFor(
    { url = '', socket: { remoteAddress } }: IncomingMessage,
    { caller }: Session,
  ): SocketHandler {
    const [path, query] = url.split('?');
    if (path === PATHS.state)
      return (socket, signal) => this.#streams.serve(caller, socket, signal);
    if (path !== PATHS.terminal) throw notFound('page not found');
    const terminal = {
      execId: new URLSearchParams(query).get('exec') ?? '',
      caller,
      remoteAddress,
    };
    return (socket, signal) => bridgeTerminal(this.#components.route, terminal, socket, signal);
  }

  #refuseCrossSite(request: IncomingMessage): void {
    const reason = crossSiteReason(
      request,
      this.#connections.get(request.socket)?.scheme ?? 'http',
    );
    if (reason) throw forbidden(reason);
  }

  async #authenticate({ socket }: IncomingMessage, key: string): Promise<Session | undefined> {
    const session = await this.sessions.find(key);
    if (!session) return undefined;
    this.#connections.get(socket)?.anonymousTimeout.cancel();
    this.#components.anonymous.authenticated(socket);
    return session;
  }
}

/** The header makes the page discard its key. */
function refuseKey(response?: ServerResponse): never {
  response?.setHeader('www-authenticate', 'Bearer');
  throw new SwarmError('SWM_UNAUTHENTICATED', 'the session has ended: log in again');
}

function sendJson(response: ServerResponse, status: number, body: object): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}

function sendError(response: ServerResponse, error: unknown): void {
  const { status, ...body } = httpErrorOf(error);
  if (response.headersSent) response.destroy();
  else sendJson(response, status, body);
}

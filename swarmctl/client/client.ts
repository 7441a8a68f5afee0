import type { ClientRequest, IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { stringify } from 'node:querystring';
import type { Duplex, Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import type { Caller } from '../../common/api/access/roles.ts';
import { VERSION } from '../../common/base/version.ts';
import { parseJson, stringifyJson } from '../../common/formats/json/exact.ts';
import { CliError, ConnectionError } from '../base/cli-error.ts';
import { CHOOSE_CLUSTER, type Connection, type Credentials, connectionTo } from './connection.ts';

export const DEFAULT_HOST = 'unix:///run/swarm/swarmd.sock';

type QueryValue = string | number | boolean | readonly string[] | undefined;
export type Query = Readonly<Record<string, QueryValue>>;

interface RequestOptions {
  readonly query?: Query;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
}

/** One request, which a router may attempt on several hosts. */
export interface Call<T> {
  readonly kind: 'read' | 'write' | 'upload';
  /** Any manager gives the same answer, whatever the command. */
  readonly isClusterWide: boolean;
  readonly signal: AbortSignal | undefined;
  attempt(
    host: string,
    headers: Readonly<Record<string, string>>,
    watch?: (request: ClientRequest) => void,
  ): Promise<T>;
  /** A read of the same API. */
  ping(): Promise<unknown>;
}

/** Chooses the host of each request. */
export interface Router {
  hostFor(isClusterWide: boolean): string;
  send<T>(call: Call<T>): Promise<T>;
}

export interface ApiOptions extends Credentials {
  /** Set for the engines of all nodes: where a manager serves them. */
  readonly clusterHost?: (host: string) => string;
  /** The requests may fail over, also in a command for one node. */
  readonly isClusterWide?: boolean;
  readonly router?: Router | undefined;
  /** Why there is no host. Every request throws it. */
  readonly failure?: Error;
  /** Gets the text of each `Warning` header of a successful response. */
  readonly onWarning?: (text: string) => void;
  /** Gets the method, path and host of each request. The query is omitted: it may hold secrets. */
  readonly onRequest?: (text: string) => void;
}

/** The error body of the API, with its status. */
export class ApiError extends Error {
  readonly status: number;
  /** A code of docs/reference/errors.md. Docker and older releases send none. */
  readonly code: string | undefined;

  constructor(status: number, message: string, code?: unknown) {
    super(message);
    this.status = status;
    this.code = typeof code === 'string' && /^SWM_[A-Z_]{1,60}$/.test(code) ? code : undefined;
  }
}

export function isNotFound(error: unknown): error is ApiError & { status: 404 } {
  return error instanceof ApiError && error.status === 404;
}

/** For `catch`: undefined for a 404; any other error is rethrown. */
export function ignoreNotFound(error: unknown): undefined {
  if (!isNotFound(error)) throw error;
}

/** The Docker Engine API of one node. Paths are without version. */
export class ApiClient {
  readonly #host: string;
  readonly #options: ApiOptions;
  readonly #connections = new Map<string, Promise<Connection>>();

  constructor(host: string, options: ApiOptions = {}) {
    this.#host = host;
    this.#options = options;
  }

  /** Changes when a context fails over. */
  get host(): string {
    const { router, isClusterWide = false } = this.#options;
    return this.#apiAt(router?.hostFor(isClusterWide) ?? this.#host);
  }

  /**
   * The engines of all nodes, as the same manager serves them. Its requests fail over, unless
   * `isClusterWide` is false, which leaves that to the command.
   */
  async ofCluster(isClusterWide = true): Promise<ApiClient> {
    const options = { ...this.#options, isClusterWide };
    if (options.clusterHost) return new ApiClient(this.#host, options);
    const clusterHost = (await this.#isUserApi())
      ? (host: string) => host
      : (await import('./cluster-host.ts')).clusterHost;
    // Throws for a host that has no cluster API.
    clusterHost(this.#host);
    return new ApiClient(this.#host, { ...options, clusterHost });
  }

  /** Whether requests about containers, images and volumes reach all nodes. */
  async isCluster(): Promise<boolean> {
    return (
      Boolean(this.#options.clusterHost) ||
      this.#host.endsWith('/cluster.sock') ||
      this.#isUserApi()
    );
  }

  get<T>(
    path: string,
    query: Query = {},
    headers: Readonly<Record<string, string>> = {},
  ): Promise<T> {
    return this.#json('GET', path, { query, headers });
  }

  post<T>(path: string, options: RequestOptions = {}): Promise<T> {
    return this.#json('POST', path, options);
  }

  delete<T>(path: string, query?: Query): Promise<T> {
    return this.#json('DELETE', path, query ? { query } : {});
  }

  /** The answer as soon as its headers are there; its body as it comes. */
  stream(
    method: 'GET' | 'HEAD' | 'POST',
    path: string,
    options: RequestOptions = {},
  ): Promise<IncomingMessage> {
    return this.#send(method, path, options, (answer) => answer);
  }

  /** Sends a stream (a tar, say) and gives back the answer as it comes. */
  upload(
    method: 'POST' | 'PUT',
    path: string,
    body: Readable,
    query: Query = {},
    extraHeaders: Readonly<Record<string, string>> = {},
  ): Promise<IncomingMessage> {
    // Else the server closes right after its answer, and with what it did not read, the answer is lost.
    const open = { Connection: 'keep-alive' };
    const headers = { 'Content-Type': 'application/x-tar', ...open, ...extraHeaders };
    return this.#send(method, path, { query, headers, upload: body }, (answer, request) =>
      answer.catch((error: unknown) => {
        request.destroy();
        throw error;
      }),
    );
  }

  /**
   * A connection that carries bytes both ways after the request. `end()` on it is the end of the
   * input; the output goes on until the server closes.
   */
  hijack(path: string, options: RequestOptions = {}): Promise<Duplex> {
    const headers = { ...options.headers, Connection: 'Upgrade', Upgrade: 'tcp' };
    const upgraded = (answer: Promise<IncomingMessage>, request: ClientRequest) =>
      new Promise<Duplex>((resolve, reject) => {
        request.once('upgrade', (_response, socket, head) => {
          if (head.length > 0) socket.unshift(head);
          resolve(socket);
        });
        answer.then((response) => {
          response.destroy();
          reject(
            new CliError(`${this.host} did not upgrade the connection: is a proxy in between?`),
          );
        }, reject);
      });
    return this.#send('POST', path, { body: {}, ...options, headers }, upgraded);
  }

  /** Connects two streams with the API, without a request, until the API closes the connection. */
  async carry(input: Readable, output: NodeJS.WritableStream): Promise<void> {
    const { options } = await this.#connect(this.host);
    // A request names the socket otherwise than a connection does.
    const place = { ...options, path: options.socketPath };
    const connection = options.agent.createConnection(place) as Duplex;
    input.pipe(connection).pipe(output, { end: false });
    try {
      await finished(connection, { writable: false });
    } catch (error) {
      throw explain(this.host, error as Error);
    } finally {
      input.destroy();
    }
  }

  /** The user API serves the cluster API on its own port. */
  async #isUserApi(): Promise<boolean> {
    if (this.#options.token) return true;
    if (!this.#options.tlscert || !/^(tcp|https):/.test(this.host)) return false;
    const anyManager = new ApiClient(this.#host, { ...this.#options, isClusterWide: true });
    const caller = await anyManager.get<Caller>('/whoami').catch((error) => {
      if (error instanceof ApiError && error.status !== 404) throw error;
    });
    return caller?.Via === 'certificate';
  }

  #apiAt(host: string): string {
    return this.#options.clusterHost?.(host) ?? host;
  }

  #connect(host: string): Promise<Connection> {
    if (this.#options.failure) throw this.#options.failure;
    const known = this.#connections.get(host);
    if (known) return known;
    if (DESKTOP_SOCKET.test(host)) {
      this.#options.onWarning?.(
        `${host} is a desktop Docker engine, not swarmd. ${CHOOSE_CLUSTER}`,
      );
    }
    const connection = connectionTo(host, this.#options);
    this.#connections.set(host, connection);
    return connection;
  }

  async #json<T>(method: string, path: string, options: RequestOptions): Promise<T> {
    const body = await this.#send(method, path, options, async (answer) =>
      readText(await answer).catch((error) => {
        throw options.signal?.aborted ? options.signal.reason : error;
      }),
    );
    try {
      return (body.trim() === '' ? undefined : parseJson(body)) as T;
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      const advice = 'Check that the host is a swarmd, and not a proxy or another server.';
      throw new CliError(`the response to ${method} ${path} is not JSON. ${advice}`);
    }
  }

  #send<T>(
    method: string,
    path: string,
    options: RequestOptions & { readonly upload?: Readable },
    finish: (answer: Promise<IncomingMessage>, request: ClientRequest) => Promise<T>,
  ): Promise<T> {
    const { signal, upload } = options;
    const attempt: Call<T>['attempt'] = async (manager, extraHeaders, watch) => {
      const host = this.#apiAt(manager);
      const headers = { ...options.headers, ...extraHeaders };
      const request = await this.#open(host, method, path, { ...options, headers }, upload);
      watch?.(request);
      return finish(this.#answer(host, request, signal), request);
    };
    const { router, isClusterWide = false } = this.#options;
    if (!router) return attempt(this.#host, {});
    const isRead = method === 'GET' || method === 'HEAD';
    return router.send({
      kind: upload ? 'upload' : isRead ? 'read' : 'write',
      isClusterWide: isClusterWide || path.startsWith('/cluster/'),
      signal,
      attempt,
      ping: async () => (await this.stream('HEAD', '/_ping')).resume(),
    });
  }

  /** Sends the request: with `upload`, with `options.body` as JSON, or without a body. */
  async #open(
    host: string,
    method: string,
    path: string,
    { query = {}, body, headers, signal }: RequestOptions,
    upload?: Readable,
  ): Promise<ClientRequest> {
    const { options, request: send } = await this.#connect(host);
    this.#options.onRequest?.(`${method} ${path} at ${host}`);
    const given = Object.entries(query).filter(([, value]) => value !== undefined);
    const search = stringify(Object.fromEntries(given) as Record<string, string>);
    const json = body === undefined ? undefined : Buffer.from(stringifyJson(body));
    const request = send({
      ...options,
      method,
      path: search ? `${path}?${search}` : path,
      headers: {
        'User-Agent': `swarmctl/${VERSION}`,
        ...options.headers,
        ...headers,
        ...(json ? jsonHeaders(json) : {}),
      },
      ...(signal ? { signal } : {}),
    });
    if (upload) {
      // Without its code: EACCES or ENOENT of a local file is no connection failure.
      upload.once('error', (error) => request.destroy(new CliError(error.message)));
      upload.pipe(request);
    } else request.end(json);
    return request;
  }

  #answer(host: string, request: ClientRequest, signal?: AbortSignal): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      // Stays: a connection that breaks later is told by the answer, and must not end the process.
      request.on('error', (error) =>
        reject(signal?.aborted ? signal.reason : explain(host, error)),
      );
      request.once('response', (answer) => {
        const { statusCode = 0 } = answer;
        if (statusCode >= 300 && statusCode !== 304) {
          readApiError(answer).then(reject, reject);
          return;
        }
        for (const [, text = ''] of (answer.headers.warning ?? '').matchAll(/299 - "([^"]*)"/g)) {
          this.#options.onWarning?.(text);
        }
        resolve(answer);
      });
    });
  }
}

/** `isUnsent` is a router's mark on an error that preceded the connection. */
function explain(host: string, error: NodeJS.ErrnoException & { isUnsent?: boolean }): Error {
  const { code = '', message, isUnsent = false } = error;
  const reason = UNREACHABLE[code];
  if (host === DEFAULT_HOST && process.platform !== 'linux') {
    return new CliError(`No cluster is selected. ${CHOOSE_CLUSTER}`);
  }
  if (!reason) {
    if (!isUnsent || error instanceof CliError) return error;
    return new ConnectionError(`Cannot connect to swarmd at ${host}: ${message}`, message, true);
  }
  const hasNoDaemon = host === DEFAULT_HOST && code === 'ENOENT';
  return new ConnectionError(
    `Cannot connect to swarmd at ${host}: ${reason}. Is swarmd running? (use -H or SWARM_HOST for another host)${hasNoDaemon ? ` ${CHOOSE_CLUSTER}` : ''}`,
    reason,
    isUnsent,
  );
}

/** These products make their own context the current one when they start. */
const DESKTOP_SOCKET = /^unix:.*\/\.(docker|colima|orbstack|rd)\/(.+\/)?docker\.sock$/;

const UNREACHABLE: Readonly<Record<string, string>> = {
  ENOENT: 'no such socket',
  ECONNREFUSED: 'connection refused',
  EACCES: 'permission denied',
  ENOTFOUND: 'no such host',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'network is unreachable',
  ETIMEDOUT: 'connection timed out',
};

function jsonHeaders(body: Buffer): OutgoingHttpHeaders {
  return { 'Content-Type': 'application/json', 'Content-Length': body.length };
}

/** Like `text` of node:stream/consumers, whose async iterator and decoder are slow to warm up. */
function readText(response: IncomingMessage): Promise<string> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    response
      .on('data', (chunk: Buffer) => chunks.push(chunk))
      .on('end', () => resolve(Buffer.concat(chunks).toString()))
      .on('error', reject);
  });
}

/** The prefix of a manager's errors. Docker clients match on it; it tells a user nothing. */
const RPC_CODE = /^rpc error: code = \w+ desc = /;

/** A body that is not JSON comes from an intermediary, such as a proxy. */
async function readApiError(answer: IncomingMessage): Promise<ApiError> {
  const { statusCode = 0, statusMessage = '' } = answer;
  const body = (await readText(answer)).trim();
  try {
    const { message, code } = JSON.parse(body) as { message?: string; code?: unknown };
    return new ApiError(statusCode, (message ?? body).replace(RPC_CODE, ''), code);
  } catch {
    return new ApiError(statusCode, body || statusMessage);
  }
}

/** The `filters` parameter from `key=value` pairs. */
export function filtersQuery(filters: readonly string[]): { filters?: string } {
  if (filters.length === 0) return {};
  const map: Record<string, Record<string, boolean>> = {};
  for (const filter of filters) {
    const equals = filter.indexOf('=');
    if (equals < 1) {
      throw new CliError(`invalid argument "${filter}" for "-f, --filter": use key=value`);
    }
    const key = filter.slice(0, equals).trim().toLowerCase();
    map[key] ??= {};
    (map[key] as Record<string, boolean>)[filter.slice(equals + 1).trim()] = true;
  }
  return { filters: JSON.stringify(map) };
}

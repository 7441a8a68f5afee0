import type { ClientRequest, IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { stringify } from 'node:querystring';
import type { Duplex, Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import type { Caller } from '../common/access.ts';
import { parseJson, stringifyJson } from '../common/docker/exact-json.ts';
import { VERSION } from '../common/version.ts';
import { CliError } from './cli-error.ts';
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

interface ApiOptions extends Credentials {
  /** The host serves the engines of all nodes as one. */
  readonly isCluster?: boolean;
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
  readonly host: string;
  readonly #options: ApiOptions;
  #connection: Promise<Connection> | undefined;

  constructor(host: string, options: ApiOptions = {}) {
    this.host = host;
    this.#options = options;
  }

  /** The engines of all nodes, as the same manager serves them. */
  async ofCluster(): Promise<ApiClient> {
    if (this.#options.isCluster || (await this.#isUserApi())) return this;
    const { clusterHost } = await import('./cluster-host.ts');
    return new ApiClient(clusterHost(this.host), { ...this.#options, isCluster: true });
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
  async stream(
    method: 'GET' | 'HEAD' | 'POST',
    path: string,
    options: RequestOptions = {},
  ): Promise<IncomingMessage> {
    const request = await this.#open(method, path, options);
    return this.#answer(request, options.signal);
  }

  /** Sends a stream (a tar, say) and gives back the answer as it comes. */
  async upload(
    method: 'POST' | 'PUT',
    path: string,
    body: Readable,
    query: Query = {},
    extraHeaders: Readonly<Record<string, string>> = {},
  ): Promise<IncomingMessage> {
    // Else the server closes right after its answer, and with what it did not read, the answer is lost.
    const open = { Connection: 'keep-alive' };
    const headers = { 'Content-Type': 'application/x-tar', ...open, ...extraHeaders };
    const request = await this.#open(method, path, { query, headers }, body);
    try {
      return await this.#answer(request);
    } catch (error) {
      request.destroy();
      throw error;
    }
  }

  /**
   * A connection that carries bytes both ways after the request. `end()` on it is the end of the
   * input; the output goes on until the server closes.
   */
  async hijack(path: string, options: RequestOptions = {}): Promise<Duplex> {
    const headers = { ...options.headers, Connection: 'Upgrade', Upgrade: 'tcp' };
    const request = await this.#open('POST', path, { body: {}, ...options, headers });
    return new Promise((resolve, reject) => {
      request.once('upgrade', (_response, socket, head) => {
        if (head.length > 0) socket.unshift(head);
        resolve(socket);
      });
      this.#answer(request, options.signal).then((answer) => {
        answer.destroy();
        reject(new CliError(`${this.host} did not upgrade the connection: is a proxy in between?`));
      }, reject);
    });
  }

  /** Connects two streams with the API, without a request, until the API closes the connection. */
  async carry(input: Readable, output: NodeJS.WritableStream): Promise<void> {
    const { options } = await this.#connect();
    // A request names the socket otherwise than a connection does.
    const place = { ...options, path: options.socketPath };
    const connection = options.agent.createConnection(place) as Duplex;
    input.pipe(connection).pipe(output, { end: false });
    try {
      await finished(connection, { writable: false });
    } catch (error) {
      throw this.#explain(error as Error);
    } finally {
      input.destroy();
    }
  }

  /** The user API serves the cluster API on its own port. */
  async #isUserApi(): Promise<boolean> {
    if (this.#options.token) return true;
    if (!this.#options.tlscert || !/^(tcp|https):/.test(this.host)) return false;
    const caller = await this.get<Caller>('/whoami').catch((error) => {
      if (error instanceof ApiError && error.status !== 404) throw error;
    });
    return caller?.Via === 'certificate';
  }

  #connect(): Promise<Connection> {
    if (this.#options.failure) throw this.#options.failure;
    if (!this.#connection && DESKTOP_SOCKET.test(this.host)) {
      this.#options.onWarning?.(
        `${this.host} is a desktop Docker engine, not swarmd. ${CHOOSE_CLUSTER}`,
      );
    }
    this.#connection ??= connectionTo(this.host, this.#options);
    return this.#connection;
  }

  async #json<T>(method: string, path: string, options: RequestOptions): Promise<T> {
    const request = await this.#open(method, path, options);
    const answer = await this.#answer(request, options.signal);
    const body = await readText(answer).catch((error) => {
      throw options.signal?.aborted ? options.signal.reason : error;
    });
    return (body.trim() === '' ? undefined : parseJson(body)) as T;
  }

  /** Sends the request: with `upload`, with `options.body` as JSON, or without a body. */
  async #open(
    method: string,
    path: string,
    { query = {}, body, headers, signal }: RequestOptions,
    upload?: Readable,
  ): Promise<ClientRequest> {
    const { options, request: send } = await this.#connect();
    this.#options.onRequest?.(`${method} ${path} at ${this.host}`);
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

  #answer(request: ClientRequest, signal?: AbortSignal): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      // Stays: a connection that breaks later is told by the answer, and must not end the process.
      request.on('error', (error) =>
        reject(signal?.aborted ? signal.reason : this.#explain(error)),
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

  #explain(error: NodeJS.ErrnoException): Error {
    const reason = UNREACHABLE[error.code ?? ''];
    if (this.host === DEFAULT_HOST && process.platform !== 'linux') {
      return new CliError(`No cluster is selected. ${CHOOSE_CLUSTER}`);
    }
    if (!reason) return error;
    const hasNoDaemon = this.host === DEFAULT_HOST && error.code === 'ENOENT';
    return new CliError(
      `Cannot connect to swarmd at ${this.host}: ${reason}. Is swarmd running? (use -H or SWARM_HOST for another host)${hasNoDaemon ? ` ${CHOOSE_CLUSTER}` : ''}`,
    );
  }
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

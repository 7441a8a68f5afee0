import type { ClientRequest, IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import { stringify } from 'node:querystring';
import type { Duplex, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { finished } from 'node:stream/promises';
import type { TlsFlags } from '../common/net/tls-files.ts';
import { CliError } from './cli-error.ts';
import { type Connection, connectionTo } from './connection.ts';

export const DEFAULT_HOST = 'unix:///run/swarm/swarmd.sock';

type QueryValue = string | number | boolean | readonly string[] | undefined;
export type Query = Readonly<Record<string, QueryValue>>;

interface RequestOptions {
  readonly query?: Query;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
}

interface ApiOptions extends TlsFlags {
  /** The host serves the engines of all nodes as one. */
  readonly isCluster?: boolean;
}

/** The error body of the API, with its status. */
export class ApiError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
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
    if (this.#options.isCluster) return this;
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
        reject(new CliError(`${this.host} does not let a connection carry input (a proxy?)`));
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

  #connect(): Promise<Connection> {
    this.#connection ??= connectionTo(this.host, this.#options);
    return this.#connection;
  }

  async #json<T>(method: string, path: string, options: RequestOptions): Promise<T> {
    const request = await this.#open(method, path, options);
    const answer = await this.#answer(request, options.signal);
    const body = await text(answer).catch((error) => {
      throw options.signal?.aborted ? options.signal.reason : error;
    });
    return (body.trim() === '' ? undefined : JSON.parse(body)) as T;
  }

  /** Sends the request: with `upload`, with `options.body` as JSON, or without a body. */
  async #open(
    method: string,
    path: string,
    { query = {}, body, headers, signal }: RequestOptions,
    upload?: Readable,
  ): Promise<ClientRequest> {
    const { options, request: send } = await this.#connect();
    const given = Object.entries(query).filter(([, value]) => value !== undefined);
    const search = stringify(Object.fromEntries(given) as Record<string, string>);
    const json = body === undefined ? undefined : Buffer.from(JSON.stringify(body));
    const request = send({
      ...options,
      method,
      path: search ? `${path}?${search}` : path,
      headers: { ...headers, ...(json ? jsonHeaders(json) : {}) },
      ...(signal ? { signal } : {}),
    });
    if (upload) {
      upload.once('error', (error) => request.destroy(error));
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
        if (statusCode < 300 || statusCode === 304) resolve(answer);
        else refusal(answer).then(reject, reject);
      });
    });
  }

  #explain(error: NodeJS.ErrnoException): Error {
    const reason = UNREACHABLE[error.code ?? ''];
    if (!reason) return error;
    return new CliError(
      `Cannot connect to swarmd at ${this.host}: ${reason}. Is swarmd running? (-H or SWARM_HOST names another host)`,
    );
  }
}

const UNREACHABLE: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such socket',
  ECONNREFUSED: 'nobody listens there',
  EACCES: 'permission denied',
  ENOTFOUND: 'there is no such host',
  EHOSTUNREACH: 'no route to the host',
  ENETUNREACH: 'no route to the network',
  ETIMEDOUT: 'no answer',
};

function jsonHeaders(body: Buffer): OutgoingHttpHeaders {
  return { 'Content-Type': 'application/json', 'Content-Length': body.length };
}

/** How managers pass on a refusal. Clients of Docker search for it; to people it says nothing. */
const RPC_CODE = /^rpc error: code = \w+ desc = /;

/** What is no JSON comes from something in between, a proxy for one. */
async function refusal(answer: IncomingMessage): Promise<ApiError> {
  const { statusCode = 0, statusMessage = '' } = answer;
  const body = (await text(answer)).trim();
  try {
    const { message } = JSON.parse(body) as { message?: string };
    return new ApiError(statusCode, (message ?? body).replace(RPC_CODE, ''));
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

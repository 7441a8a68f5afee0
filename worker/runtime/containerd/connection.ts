import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { createConnection } from 'node:net';
import { status } from '@grpc/grpc-js';
import { noConnectionText } from '../../../common/grpc/errors.ts';
import { errorCode } from '../../../common/system-errors.ts';
import { CallError } from './errors.ts';

/** An HTTP/2 connection to a Unix socket, made on demand and again after it is lost. */
export class Connection {
  readonly #path: string;
  #session: ClientHttp2Session | undefined;
  #connecting: Promise<void> | undefined;
  #streams = 0;
  #isClosed = false;

  constructor(path: string) {
    this.#path = path;
  }

  get isReady(): boolean {
    return this.#session !== undefined && !this.#session.closed && !this.#session.destroyed;
  }

  /** Resolves when the server has answered, so that a rejection means that it saw no request. */
  connect(): Promise<void> {
    if (this.#isClosed) return Promise.reject(new Error('the containerd client is closed'));
    this.#connecting ??= this.#connect().finally(() => {
      this.#connecting = undefined;
    });
    return this.#connecting;
  }

  /** Requires `isReady`. Only open streams keep the event loop alive. */
  request(headers: Record<string, string>): ClientHttp2Stream {
    const session = this.#session as ClientHttp2Session;
    const stream = session.request(headers);
    if (this.#streams++ === 0) session.ref();
    return stream.on('close', () => {
      if (--this.#streams === 0) this.#session?.unref();
    });
  }

  /** Open streams may finish. */
  close(): void {
    this.#isClosed = true;
    this.#session?.close();
  }

  #connect(): Promise<void> {
    return new Promise((resolve, reject) => {
      const session = connect('http://localhost', {
        createConnection: () => createConnection(this.#path),
        // The default of 10 MB would reset streams during a few parallel layer writes.
        maxSessionMemory: Number.MAX_SAFE_INTEGER,
      });
      const fail = (error?: Error) => {
        const code = (error && errorCode(error)) || 'the connection was closed';
        reject(new CallError(status.UNAVAILABLE, noConnectionText(this.#path, code)));
      };
      session.on('error', fail).on('close', fail);
      session.once('remoteSettings', () => {
        this.#session = session;
        if (this.#streams === 0) session.unref();
        if (this.#isClosed) session.close();
        resolve();
      });
    });
  }
}

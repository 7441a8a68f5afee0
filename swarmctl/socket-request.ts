// A minimal HTTP/1.1 client for the most common case: a buffered request to a Unix socket. Loading and
// warming up node:http, which serves every other case, would take a sixth of a short command's CPU time.
import { connect } from 'node:net';
import { type BufferedResponse, ResponseParser } from './response-parser.ts';

export interface EncodedRequest {
  readonly method: string;
  /** With the query. */
  readonly path: string;
  /** With `Content-Length`, if there is a body. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer | undefined;
  readonly signal: AbortSignal | undefined;
}

/** False if the request needs node:http, which validates and encodes everything but printable ASCII. */
export function isPlainAscii({ path, headers }: EncodedRequest): boolean {
  const isPlain = ([name, value]: [string, string]) =>
    /^[\w-]+$/.test(name) && !/[^ -~]/.test(value);
  return !/[^!-~]/.test(path) && Object.entries(headers).every(isPlain);
}

/** `request` must pass `isPlainAscii`. Rejects with ECONNRESET if the response is incomplete. */
export function requestOverSocket(
  socketPath: string,
  request: EncodedRequest,
): Promise<BufferedResponse> {
  return new Promise((resolve, reject) => {
    const { signal } = request;
    signal?.throwIfAborted();
    const parser = new ResponseParser();
    const socket = connect(socketPath);
    const abort = () => socket.destroy(new Error('the request was aborted'));
    signal?.addEventListener('abort', abort);
    const parse = (step: () => BufferedResponse | undefined) => {
      try {
        const response = step();
        if (!response) return;
        resolve(response);
        socket.destroy();
      } catch (error) {
        socket.destroy(error as Error);
      }
    };
    socket
      .on('data', (chunk: Buffer) => parse(() => parser.push(chunk)))
      .on('end', () => parse(() => parser.end()))
      .on('error', reject)
      .on('close', () => signal?.removeEventListener('abort', abort))
      .write(serialize(request));
  });
}

function serialize({ method, path, headers, body }: EncodedRequest): Buffer {
  const length = method === 'POST' ? { 'Content-Length': 0 } : {};
  const fields = Object.entries({ Host: 'localhost', Connection: 'close', ...length, ...headers });
  const lines = fields.map(([name, value]) => `${name}: ${value}\r\n`);
  const head = Buffer.from(`${method} ${path} HTTP/1.1\r\n${lines.join('')}\r\n`);
  return body ? Buffer.concat([head, body]) : head;
}

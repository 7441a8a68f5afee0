export interface BufferedResponse {
  readonly statusCode: number;
  readonly statusMessage: string;
  /** By lower-case name; repeated fields are joined with commas. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: string;
}

type Head = Omit<BufferedResponse, 'body'>;

/** Of the header section and of a chunk's size line; the same as node:http's limit. */
const HEAD_BYTES_MAX = 16_384;

/** Parses one HTTP/1.1 response (RFC 9112) to a request other than HEAD, as its bytes arrive. */
export class ResponseParser {
  /** Each `yield` waits for more input. */
  readonly #steps = this.#response();
  readonly #body: Buffer[] = [];
  #input: Buffer = Buffer.alloc(0);
  #hasEnded = false;

  /** Returns the response once it is complete. Throws if the bytes are not HTTP. */
  push(chunk: Buffer): BufferedResponse | undefined {
    this.#input = this.#input.length > 0 ? Buffer.concat([this.#input, chunk]) : chunk;
    return this.#steps.next().value;
  }

  /** The server closed the connection. Throws ECONNRESET, like node:http, if that was too early. */
  end(): BufferedResponse {
    this.#hasEnded = true;
    const response = this.#steps.next().value;
    if (response) return response;
    throw Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' });
  }

  *#response(): Generator<undefined, BufferedResponse> {
    let head: Head;
    do head = parseHead(yield* this.#readUntil('\r\n\r\n'));
    while (head.statusCode < 200);
    if (head.statusCode !== 204 && head.statusCode !== 304) yield* this.#readBody(head);
    return { ...head, body: Buffer.concat(this.#body).toString() };
  }

  *#readBody({ headers }: Head): Generator<undefined, void> {
    const length = headers['content-length'];
    if (headers['transfer-encoding']?.toLowerCase().endsWith('chunked')) yield* this.#readChunks();
    else if (length === undefined) yield* this.#readToEnd();
    else if (/^\d{1,15}$/.test(length)) yield* this.#read(Number(length));
    else throw malformed('Content-Length');
  }

  /** Trailers are not read: the connection is not reused. */
  *#readChunks(): Generator<undefined, void> {
    for (;;) {
      const [, hex] = /^([\da-f]{1,12})[ \t]*(;|$)/i.exec(yield* this.#readUntil('\r\n')) ?? [];
      if (!hex) throw malformed('chunk size');
      const size = Number.parseInt(hex, 16);
      if (size === 0) return;
      yield* this.#read(size);
      if ((yield* this.#readUntil('\r\n')) !== '') throw malformed('chunk');
    }
  }

  *#readToEnd(): Generator<undefined, void> {
    for (;;) {
      yield* this.#read(this.#input.length);
      if (this.#hasEnded) return;
      yield;
    }
  }

  /** Moves `size` bytes of input to the body. */
  *#read(size: number): Generator<undefined, void> {
    for (let left = size; ; yield) {
      const part = this.#input.subarray(0, left);
      this.#body.push(part);
      this.#input = this.#input.subarray(part.length);
      left -= part.length;
      if (left === 0) return;
    }
  }

  *#readUntil(delimiter: string): Generator<undefined, string> {
    for (; ; yield) {
      const end = this.#input.indexOf(delimiter);
      if ((end < 0 ? this.#input.length : end) > HEAD_BYTES_MAX) throw malformed('header');
      if (end < 0) continue;
      const text = this.#input.toString('latin1', 0, end);
      this.#input = this.#input.subarray(end + delimiter.length);
      return text;
    }
  }
}

function parseHead(text: string): Head {
  const [statusLine = '', ...fields] = text.split('\r\n');
  const [, status, statusMessage = ''] = /^HTTP\/1\.[01] (\d{3})(?: (.*))?$/.exec(statusLine) ?? [];
  if (!status) throw malformed('status line');
  const headers: Record<string, string> = Object.create(null);
  for (const field of fields) {
    const colon = field.indexOf(':');
    if (colon < 1) throw malformed('header');
    const name = field.slice(0, colon).toLowerCase();
    const value = field.slice(colon + 1).trim();
    headers[name] = name in headers ? `${headers[name]}, ${value}` : value;
  }
  return { statusCode: Number(status), statusMessage, headers };
}

function malformed(part: string): Error {
  return new Error(`the response is not valid HTTP (bad ${part}): is this swarmd's socket?`);
}

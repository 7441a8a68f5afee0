import { STATUS_CODES } from 'node:http';
import { pipeline } from 'node:stream';
import { createUnzip } from 'node:zlib';
import type { Dispatcher } from 'undici';
import { readAtMost } from '../../../../common/async/read-at-most.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { IMAGE_LIMITS } from '../../../../common/limits/image.ts';

/** An HTTP response of a registry, a token server or a blob store. Read or discard its body. */
export class RegistryResponse {
  /** After redirects. */
  readonly url: URL;
  readonly status: number;
  readonly #data: Dispatcher.ResponseData;
  #text: Promise<string> | undefined;

  constructor(url: URL, data: Dispatcher.ResponseData) {
    this.url = url;
    this.status = data.statusCode;
    this.#data = data;
    // A reader gets the error from its iterator; without a listener it would end the process.
    data.body.on('error', () => {});
  }

  get ok(): boolean {
    return this.status >= 200 && this.status < 300;
  }

  /** `503 Service Unavailable` */
  get statusLine(): string {
    return `${this.status} ${STATUS_CODES[this.status] ?? ''}`.trim();
  }

  /** By lower-case name; '' if missing. */
  header(name: string): string {
    return [this.#data.headers[name] ?? []].flat().join(', ');
  }

  /** The body as it was sent. */
  get raw(): AsyncIterable<Uint8Array> {
    return this.#data.body;
  }

  /** The body without its `Content-Encoding`, which some servers apply unasked. */
  decoded(): AsyncIterable<Uint8Array> {
    if (!/^(x-)?gzip$|^deflate$/i.test(this.header('content-encoding'))) return this.raw;
    return pipeline(this.#data.body, createUnzip(), () => {});
  }

  /** A token or an error. Throws SWM_UNAVAILABLE if the body is too large for that. */
  text(): Promise<string> {
    const tooLarge = () =>
      new SwarmError('SWM_UNAVAILABLE', `the response from ${this.url.host} is too large`);
    this.#text ??= readAtMost(this.decoded(), IMAGE_LIMITS.registryReply.max, tooLarge).then(
      String,
    );
    return this.#text;
  }

  /** Drains a short body, so that the connection can be reused. */
  discard(): void {
    if (!this.#text) this.#data.body.dump().catch(() => {});
  }
}

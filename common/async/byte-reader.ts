/** Reads given amounts from a stream of chunks. */
export class ByteReader {
  /** The number of bytes read so far. */
  position = 0;
  readonly #source: AsyncIterator<Uint8Array>;
  readonly #truncated: () => Error;
  #left: Buffer = Buffer.alloc(0);

  /** `truncated` creates the error for a stream that ends within a read. */
  constructor(source: AsyncIterable<Uint8Array>, truncated: () => Error) {
    this.#source = source[Symbol.asyncIterator]();
    this.#truncated = truncated;
  }

  async isAtEnd(): Promise<boolean> {
    while (this.#left.length === 0) {
      const { done, value } = await this.#source.next();
      if (done) return true;
      this.#left = Buffer.from(value.buffer, value.byteOffset, value.byteLength);
    }
    return false;
  }

  /** Returns between 1 and `max` bytes. */
  async take(max: number): Promise<Buffer> {
    if (this.#left.length === 0 && (await this.isAtEnd())) throw this.#truncated();
    const part = this.#left.subarray(0, max);
    this.#left = this.#left.subarray(part.length);
    this.position += part.length;
    return part;
  }

  /** The chunks up to the position `end`. */
  async *until(end: number): AsyncGenerator<Buffer, void> {
    while (this.position < end) yield await this.take(end - this.position);
  }

  async exactly(length: number): Promise<Buffer> {
    const bytes = await this.atMost(length);
    if (bytes.length < length) throw this.#truncated();
    return bytes;
  }

  /** Returns fewer bytes only at the end of the stream. */
  async atMost(length: number): Promise<Buffer> {
    const parts: Buffer[] = [];
    for (let missing = length; missing > 0 && !(await this.isAtEnd()); ) {
      const part = await this.take(missing);
      if (part.length === length) return part;
      parts.push(part);
      missing -= part.length;
    }
    return Buffer.concat(parts);
  }
}

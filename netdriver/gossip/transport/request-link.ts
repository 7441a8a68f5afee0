import type { Duplex } from 'node:stream';
import { unlessAborted } from '../../../common/async/abort.ts';
import type { Clock } from '../../../common/async/clock.ts';
import { REQUEST_BYTES_MAX, RESPONSE_BYTES_MAX } from '../constants.ts';
import type { RequestProtocol } from './transport.ts';

/** The length of the data (4 bytes), what it is (1), and the request that it belongs to (4). */
const HEADER_BYTES = 9;
const KINDS = ['/swarm/probe/1', '/swarm/sync/1', 'answer', 'refusal'] as const;
type Kind = (typeof KINDS)[number];

/** Requests of one peer that are answered at once: each may take REQUEST_BYTES_MAX of memory. */
const REQUESTS_MAX = 16;
/** So many answers wait for a peer that does not read them. */
const UNREAD_MAX = 1_000;
/**
 * Pieces of a frame that are shorter are put together at once. Not less: Node.js cuts shorter buffers
 * from slabs of 8 KiB, and each that is kept would hold a whole one.
 */
const SMALL_BYTES = 4096;
/** How long a peer that sends too much is not read from. */
const PAUSE_MS = 100;

interface Waiting {
  resolve(answer: Uint8Array): void;
  reject(error: Error): void;
}

export interface RequestLinkInit {
  /** Whether the peer may cost this node another frame now. */
  mayRead(): boolean;
  /** A throw refuses the request. */
  answer(protocol: RequestProtocol, data: Uint8Array): Promise<Uint8Array>;
  closed(): void;
}

/** A connection over which both sides ask and answer, in any order. */
export class RequestLink {
  readonly #clock: Pick<Clock, 'setTimer'>;
  readonly #socket: Duplex;
  readonly #init: RequestLinkInit;
  readonly #waiting = new Map<number, Waiting>();
  #lastId = 0;
  #answering = 0;
  /** What came and was not understood yet: mostly the beginning of a frame. */
  #chunks: Buffer[] = [];
  #received = 0;
  #needed = HEADER_BYTES;

  constructor(
    components: { readonly clock: Pick<Clock, 'setTimer'>; readonly socket: Duplex },
    init: RequestLinkInit,
  ) {
    this.#clock = components.clock;
    this.#socket = components.socket;
    this.#init = init;
    this.#socket.on('data', (chunk: Buffer) => {
      this.#keep(chunk);
      this.#read();
    });
    this.#socket.once('close', () => this.#onClose());
    this.#socket.resume();
  }

  async request(
    protocol: RequestProtocol,
    data: Uint8Array,
    signal: AbortSignal,
  ): Promise<Uint8Array> {
    if (this.#socket.destroyed) throw new Error('the connection is closed');
    this.#lastId = (this.#lastId + 1) >>> 0;
    const id = this.#lastId;
    const answer = new Promise<Uint8Array>((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject });
    });
    void this.#send(protocol, id, data);
    try {
      return await unlessAborted(answer, signal);
    } finally {
      this.#waiting.delete(id);
    }
  }

  close(): void {
    this.#socket.destroy();
  }

  /** Resolves when it is on its way, or never will be. */
  #send(kind: Kind, id: number, data: Uint8Array): Promise<void> {
    const header = Buffer.alloc(HEADER_BYTES);
    header.writeUInt32BE(data.length, 0);
    header.writeUInt8(KINDS.indexOf(kind), 4);
    header.writeUInt32BE(id, 5);
    return new Promise((resolve) => {
      this.#socket.write(Buffer.concat([header, data]), () => resolve());
    });
  }

  /** A frame that comes byte by byte would take a hundred times its size. */
  #keep(chunk: Buffer): void {
    this.#received += chunk.length;
    const last = this.#chunks.at(-1);
    if (!last || last.length >= SMALL_BYTES) this.#chunks.push(chunk);
    else this.#chunks[this.#chunks.length - 1] = Buffer.concat([last, chunk]);
  }

  #read(): void {
    while (this.#received >= this.#needed) {
      const all = this.#chunks.length === 1 ? this.#chunks[0]! : Buffer.concat(this.#chunks);
      this.#chunks = [all];
      const length = frameLength(all);
      this.#needed = length ?? Number.POSITIVE_INFINITY;
      if (length === undefined) this.close();
      if (all.length < this.#needed) break;
      if (!this.#init.mayRead()) {
        this.#pause();
        break;
      }
      this.#chunks = [all.subarray(length)];
      this.#received -= this.#needed;
      this.#needed = HEADER_BYTES;
      this.#take(all.subarray(0, length));
    }
  }

  #take(frame: Buffer): void {
    const kind = KINDS[frame.readUInt8(4)];
    const id = frame.readUInt32BE(5);
    const data = frame.subarray(HEADER_BYTES);
    if (kind === 'answer') this.#waiting.get(id)?.resolve(data);
    else if (kind === 'refusal')
      this.#waiting.get(id)?.reject(new Error('the peer refused the request'));
    else if (kind) void this.#answer(kind, id, data);
  }

  async #answer(protocol: RequestProtocol, id: number, data: Uint8Array): Promise<void> {
    const others = this.#answering++;
    if (others >= UNREAD_MAX) this.close();
    try {
      if (others >= REQUESTS_MAX) throw new Error('too many concurrent requests');
      await this.#send('answer', id, await this.#init.answer(protocol, data));
    } catch {
      await this.#send('refusal', id, Buffer.alloc(0));
    } finally {
      this.#answering--;
    }
  }

  #pause(): void {
    this.#socket.pause();
    this.#clock.setTimer(PAUSE_MS, () => {
      this.#socket.resume();
      this.#read();
    });
  }

  #onClose(): void {
    const error = new Error('the connection ended');
    for (const waiting of this.#waiting.values()) waiting.reject(error);
    this.#chunks = [];
    this.#received = 0;
    this.#init.closed();
  }
}

/** With its header. Undefined when nobody of ours would send it. */
function frameLength(frame: Buffer): number | undefined {
  const kind = KINDS[frame.readUInt8(4)];
  const length = frame.readUInt32BE(0);
  const longest = kind === 'answer' ? RESPONSE_BYTES_MAX : REQUEST_BYTES_MAX;
  return kind && length <= longest ? HEADER_BYTES + length : undefined;
}

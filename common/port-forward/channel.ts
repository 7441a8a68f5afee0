import type { Socket } from 'node:net';
import { encodeNumber, FRAME, type Frame, PAYLOAD_MAX } from './frames.ts';

/** A sender pauses when this much is unacknowledged, so a stalled connection delays no other. */
const WINDOW = 512 * 1024;
/** Charged for each data frame, so that the window also bounds the number of queued buffers. */
const FRAME_COST = 256;

export interface ChannelLink {
  send(type: number, payload?: Buffer): void;
  isCongested(): boolean;
}

/** One TCP connection in a tunnel, with its flow control. The socket must allow half-open use. */
export class Channel {
  readonly #socket: Socket;
  readonly #link: ChannelLink;
  #sendWindow = WINDOW;
  #receiveWindow = WINDOW;
  #owedCredit = 0;

  constructor(socket: Socket, link: ChannelLink) {
    this.#socket = socket;
    this.#link = link;
    socket.on('readable', () => this.pump());
    // A client may have half-closed while the channel was opening.
    if (socket.readableEnded) link.send(FRAME.end);
    else socket.once('end', () => link.send(FRAME.end));
    socket.once('close', () => {
      if (!socket.readableEnded || !socket.writableFinished) link.send(FRAME.reset);
    });
  }

  /** Sends what the socket has, as far as the window and the transport allow. */
  pump(): void {
    const socket = this.#socket;
    while (this.#sendWindow > 0 && !this.#link.isCongested()) {
      const chunk: Buffer | null = socket.read(
        socket.readableLength > PAYLOAD_MAX ? PAYLOAD_MAX : undefined,
      );
      if (!chunk) return;
      this.#sendWindow -= chunk.length + FRAME_COST;
      this.#link.send(FRAME.data, chunk);
    }
  }

  /** Throws if the peer violates the protocol. */
  receive({ type, payload }: Frame): void {
    if (type === FRAME.data) this.#write(payload);
    else if (type === FRAME.end) this.#socket.end();
    else if (type === FRAME.reset) resetSocket(this.#socket);
    else if (type === FRAME.credit) {
      this.#sendWindow += payload.readUInt32BE();
      this.pump();
    }
  }

  abort(): void {
    resetSocket(this.#socket);
  }

  #write(payload: Buffer): void {
    if (this.#receiveWindow <= 0) throw new Error('the peer exceeded its window');
    const cost = payload.length + FRAME_COST;
    this.#receiveWindow -= cost;
    this.#socket.write(payload, () => {
      this.#owedCredit += cost;
      if (this.#owedCredit < WINDOW / 4) return;
      this.#link.send(FRAME.credit, encodeNumber(this.#owedCredit, 4));
      this.#receiveWindow += this.#owedCredit;
      this.#owedCredit = 0;
    });
  }
}

/** Sends RST, so that a truncated stream does not look complete. A complete one is flushed instead. */
export function resetSocket(socket: Socket): void {
  if (socket.destroyed) return;
  if (socket.writableEnded) socket.destroySoon();
  else socket.resetAndDestroy();
}

import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Clock, Timer } from '../async/clock.ts';
import { errorMessage } from '../base/errors.ts';
import { checkLimit } from '../limits/limit.ts';
import { PORT_FORWARD_LIMITS } from '../limits/port-forward.ts';
import { Channel } from './channel.ts';
import { encodeFrame, encodeNumber, FRAME, type Frame, readFrames } from './frames.ts';

/** Each side sends this many keepalives within the silence limit. They also keep NAT mappings alive. */
const KEEPALIVES = 4;
const KEEPALIVE_MS = (PORT_FORWARD_LIMITS.silence.max * 1_000) / KEEPALIVES;

/** The server could not connect to the port. The tunnel itself still works. */
export class RefusedError extends Error {}

export type Dial = (port: number) => Promise<Socket>;

/**
 * Multiplexes TCP connections over one upgraded API connection. A connection then costs no SSH login
 * or TLS handshake, and half-closes and resets survive every proxy on the path.
 */
export class Tunnel {
  /** Resolves with the reason. */
  readonly closed: Promise<Error>;
  readonly #transport: Duplex;
  readonly #channels = new Map<number, Channel>();
  /** The client's channels that await an answer. */
  readonly #opening = new Map<number, (error?: Error) => void>();
  readonly #dialing = new Set<number>();
  #lastId = 0;
  #silentPeriods = 0;
  #keepalive: Timer | undefined;
  #isDraining = false;
  #onWritable: (() => void) | undefined;

  /** Only the server has `dial`. */
  constructor(transport: Duplex, clock: Clock, dial?: Dial) {
    this.#transport = transport;
    // The read loop reports errors.
    transport.on('error', () => {});
    transport.on('drain', () => this.#resume()).once('close', () => this.#onWritable?.());
    this.#keepAlive(clock);
    this.closed = this.#read(dial).then(
      () => this.#end(new Error('the tunnel was closed')),
      (error: Error) => this.#end(error),
    );
  }

  get isClosed(): boolean {
    return this.#transport.destroyed;
  }

  /** Connects `socket` to a remote port. After a rejection the socket is unread, and can be retried. */
  async open(port: number, socket: Socket): Promise<void> {
    if (this.isClosed) throw await this.closed;
    const id = ++this.#lastId;
    return new Promise((resolve, reject) => {
      this.#opening.set(id, (error) => {
        this.#opening.delete(id);
        if (error) reject(error);
        else resolve(this.#attach(id, socket));
        this.#closeIfDrained();
      });
      this.#send(FRAME.open, id, encodeNumber(port, 2));
    });
  }

  /** Closes the tunnel after its last connection. */
  drain(): void {
    this.#isDraining = true;
    this.#closeIfDrained();
  }

  close(reason = new Error('the tunnel was closed')): void {
    this.#transport.destroy(reason);
  }

  async #read(dial: Dial | undefined): Promise<void> {
    for await (const frame of readFrames(this.#transport)) {
      if (this.isClosed) return;
      this.#silentPeriods = 0;
      const { type, channel: id, payload } = frame;
      const settle = this.#opening.get(id);
      if (settle) settle(type === FRAME.accept ? undefined : new RefusedError(payload.toString()));
      else if (type === FRAME.open && dial) await this.#admit(frame, dial);
      else this.#channels.get(id)?.receive(frame);
    }
  }

  async #admit({ channel: id, payload }: Frame, dial: Dial): Promise<void> {
    if (id <= this.#lastId) throw new Error(`channel ${id} was used before`);
    this.#lastId = id;
    this.#accept(id, payload.readUInt16BE(), dial).catch((error) =>
      this.#send(FRAME.reset, id, Buffer.from(errorMessage(error))),
    );
    // A burst of opens must neither block the event loop nor queue answers without bound.
    await new Promise<void>((resolve) => {
      if (this.#transport.writableNeedDrain) this.#onWritable = resolve;
      else setImmediate(resolve);
    });
  }

  async #accept(id: number, port: number, dial: Dial): Promise<void> {
    const count = this.#channels.size + this.#dialing.size + 1;
    checkLimit(PORT_FORWARD_LIMITS.connections, 'connections', count);
    this.#dialing.add(id);
    const socket = await dial(port).finally(() => this.#dialing.delete(id));
    if (this.isClosed) socket.destroy();
    this.#send(FRAME.accept, id);
    this.#attach(id, socket);
  }

  #attach(id: number, socket: Socket): void {
    if (socket.destroyed) {
      this.#send(FRAME.reset, id);
      return;
    }
    const channel = new Channel(socket, {
      send: (type, payload) => this.#send(type, id, payload),
      isCongested: () => this.#transport.writableNeedDrain,
    });
    this.#channels.set(id, channel);
    // `close` follows an error, and the channel then resets its peer.
    socket.on('error', () => {});
    socket.once('close', () => {
      this.#channels.delete(id);
      this.#closeIfDrained();
    });
  }

  /** Round robin, so that a bulk transfer starves no other channel. */
  #resume(): void {
    this.#onWritable?.();
    for (const [id, channel] of [...this.#channels]) {
      if (this.#transport.writableNeedDrain) return;
      this.#channels.delete(id);
      this.#channels.set(id, channel);
      channel.pump();
    }
  }

  #send(type: number, id: number, payload?: Buffer): void {
    if (this.#transport.writable) this.#transport.write(encodeFrame(type, id, payload));
  }

  #keepAlive(clock: Clock): void {
    this.#keepalive = clock.setTimer(KEEPALIVE_MS, () => {
      if (++this.#silentPeriods >= KEEPALIVES)
        return this.close(new Error('the peer stopped responding'));
      this.#send(FRAME.keepalive, 0);
      this.#keepAlive(clock);
    });
  }

  #closeIfDrained(): void {
    if (this.#isDraining && this.#channels.size + this.#opening.size === 0) this.#transport.end();
  }

  #end(reason: Error): Error {
    this.#keepalive?.cancel();
    this.#transport.destroy();
    for (const settle of this.#opening.values()) settle(reason);
    for (const channel of this.#channels.values()) channel.abort();
    return reason;
  }
}

// The wire format of a port-forward tunnel: type (1 byte), channel (4), payload length (4), payload.
import { ByteReader } from '../async/byte-reader.ts';

export const FRAME = {
  /** From the client; the payload is the port, in 2 bytes. */
  open: 1,
  accept: 2,
  data: 3,
  /** A half-close. */
  end: 4,
  /** The payload is the reason, if the connection was not accepted. */
  reset: 5,
  /** The payload is the amount by which the sender's window grows, in 4 bytes. */
  credit: 6,
  keepalive: 7,
} as const;

export const PAYLOAD_MAX = 64 * 1024;
const HEADER_BYTES = 9;

export interface Frame {
  readonly type: number;
  readonly channel: number;
  readonly payload: Buffer;
}

export function encodeFrame(type: number, channel: number, payload?: Buffer): Buffer {
  const length = payload?.length ?? 0;
  const frame = Buffer.allocUnsafe(HEADER_BYTES + length);
  frame.writeUInt8(type, 0);
  frame.writeUInt32BE(channel, 1);
  frame.writeUInt32BE(length, 5);
  payload?.copy(frame, HEADER_BYTES);
  return frame;
}

export function encodeNumber(value: number, bytes: number): Buffer {
  const payload = Buffer.alloc(bytes);
  payload.writeUIntBE(value, 0, bytes);
  return payload;
}

export async function* readFrames(source: AsyncIterable<Uint8Array>): AsyncGenerator<Frame> {
  const reader = new ByteReader(source, () => new Error('the tunnel closed within a frame'));
  while (!(await reader.isAtEnd())) {
    const header = await reader.exactly(HEADER_BYTES);
    const length = header.readUInt32BE(5);
    if (length > PAYLOAD_MAX) throw new Error(`a frame of ${length} bytes is too large`);
    // Copied, so that a small queued payload does not retain a large chunk.
    const payload = Buffer.from(await reader.exactly(length));
    yield { type: header.readUInt8(0), channel: header.readUInt32BE(1), payload };
  }
}

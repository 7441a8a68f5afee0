import type { EventEmitter } from 'node:events';
import { Duplex } from 'node:stream';

/** Each message stays well below the size limit of its method. */
const CHUNK_BYTES = 32 * 1024;

interface Call extends EventEmitter {
  write(message: { data: Buffer }): boolean;
  end(): unknown;
  pause(): unknown;
  resume(): unknown;
}

/**
 * A bidirectional call of `{ data }` messages as a byte stream, with backpressure. The stream closes when the
 * call ends for any reason, and closing it calls `hangUp`.
 */
export function byteStream(call: Call, hangUp: () => void): Duplex {
  const stream = duplexOf(call, hangUp);
  for (const event of ['end', 'error', 'cancelled', 'close'])
    call.on(event, () => stream.destroy());
  return stream;
}

/**
 * Like `byteStream`, but each direction ends by itself, as in a half-open socket, and bytes that were
 * received before the end can still be read.
 */
export function halfOpenStream(call: Call, hangUp: () => void): Duplex {
  const stream = duplexOf(call, hangUp, (done) => {
    call.end();
    done();
  });
  call.on('end', () => stream.push(null));
  for (const event of ['error', 'cancelled']) call.on(event, () => stream.destroy());
  return stream;
}

function duplexOf(call: Call, hangUp: () => void, final?: (done: () => void) => void): Duplex {
  const stream = new Duplex({
    read: () => void call.resume(),
    write: (data: Buffer, _encoding, done) => send(call, data, done),
    final,
    destroy(_error, done) {
      hangUp();
      done(null);
    },
  });
  call.on('data', ({ data }: { data: Buffer }) => stream.push(data) || call.pause());
  return stream;
}

function send(call: Call, data: Buffer, done: () => void): void {
  let hasRoom = true;
  for (let at = 0; at < data.length; at += CHUNK_BYTES) {
    hasRoom = call.write({ data: data.subarray(at, at + CHUNK_BYTES) });
  }
  if (hasRoom) done();
  else call.once('drain', done);
}

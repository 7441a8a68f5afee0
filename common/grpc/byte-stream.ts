import type { EventEmitter } from 'node:events';
import { Duplex } from 'node:stream';

/** Each message stays well below the size limit of its method. */
const CHUNK_BYTES = 32 * 1024;

interface Call extends EventEmitter {
  write(message: { data: Buffer }): boolean;
  pause(): unknown;
  resume(): unknown;
}

/**
 * A bidirectional call of `{ data }` messages as a byte stream, with backpressure. The stream closes when the
 * call ends for any reason, and closing it calls `hangUp`.
 */
export function byteStream(call: Call, hangUp: () => void): Duplex {
  const stream = new Duplex({
    read: () => void call.resume(),
    write(data: Buffer, _encoding, done) {
      let hasRoom = true;
      for (let at = 0; at < data.length; at += CHUNK_BYTES) {
        hasRoom = call.write({ data: data.subarray(at, at + CHUNK_BYTES) });
      }
      if (hasRoom) done();
      else call.once('drain', done);
    },
    destroy(_error, done) {
      hangUp();
      done(null);
    },
  });
  call.on('data', ({ data }: { data: Buffer }) => stream.push(data) || call.pause());
  for (const event of ['end', 'error', 'cancelled', 'close'])
    call.on(event, () => stream.destroy());
  return stream;
}

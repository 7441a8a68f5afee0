import type { TLSSocket } from 'node:tls';
import type { ComponentLogger, Logger, Stream } from '@libp2p/interface';

/** The newest version of gossipsub's protocol: all members speak it. */
const PROTOCOL = '/meshsub/1.2.0';
/** More waits for no peer: it does not read. */
const UNREAD_BYTES_MAX = 16 * 1024 * 1024;

/** What goes to a peer, as gossipsub sees it: as much of a stream of libp2p as it uses. */
export function outgoing(socket: TLSSocket): Stream {
  if (socket.destroyed) throw new Error('the connection is closed');
  // Only who reads learns that the other side is gone. It has nothing to say here.
  socket.on('data', () => socket.destroy());
  const stream = {
    protocol: PROTOCOL,
    send(data: { subarray(): Uint8Array }): boolean {
      if (socket.writableLength > UNREAD_BYTES_MAX) socket.destroy();
      return socket.write(data.subarray());
    },
    addEventListener: (_type: 'close', listener: (event: Event) => void) => {
      socket.once('close', () => listener(new Event('close')));
    },
    close: async () => socket.destroySoon(),
    abort: () => socket.destroy(),
  };
  return stream as unknown as Stream;
}

/** What comes from a peer, in the same way. */
export function incoming(socket: TLSSocket): Stream {
  const stream = {
    [Symbol.asyncIterator]: () => chunksOf(socket),
    close: async () => socket.destroy(),
    abort: () => socket.destroy(),
  };
  return stream as unknown as Stream;
}

/** Ends quietly: gossipsub would forget a peer that has made another connection meanwhile. */
async function* chunksOf(socket: TLSSocket): AsyncGenerator<Uint8Array> {
  try {
    yield* socket;
  } catch {
    // Who made the connection makes it again.
  }
}

const silent: Logger = Object.assign(() => undefined, {
  enabled: false,
  error: () => undefined,
  trace: () => undefined,
  newScope: () => silent,
});

/** For the thousand lines a second that nobody reads. */
export const SILENT: ComponentLogger = { forComponent: () => silent };

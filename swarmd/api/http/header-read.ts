// docker-py reads the response header of attach and exec through a buffer, and the stream from the socket
// below it. It loses the output that arrives with the header, so the output waits until the header is read.
import type { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import koffi from 'koffi';
import { type Clock, sleep } from '../../../common/async/clock.ts';
import { socketFd } from './node-internals.ts';

/** On a Unix socket: the bytes that the peer has not read yet. */
const SIOCOUTQ = 0x5411;
/** For a client that writes its input before it reads anything. */
const READ_TIMEOUT_MS = 2_000;
const MAX_POLL_MS = 16;
/** TCP does not tell when the peer has read. */
const TCP_DELAY_MS = 100;
/** Clients that keep what they have buffered. Node.js, as in swarmctl before 0.4.0, sends no User-Agent. */
const KEEPS_BUFFER = /^(Docker-Client\/|swarmctl\/|Go-http-client\/|$)/;
const PYTHON = /python|docker-py|ansible/i;

const ioctl = koffi
  .load(null as unknown as string)
  .func('int ioctl(int fd, unsigned long request, void *value)');

/** Resolves once the client has read the response header; undefined if it need not be waited for. */
export function headerRead(
  clock: Clock,
  { headers }: IncomingMessage,
  socket: Duplex,
): Promise<void> | undefined {
  const userAgent = headers['user-agent'] ?? '';
  // A TLS client gets one record per read, and the header has its own.
  if (KEEPS_BUFFER.test(userAgent) || !(socket instanceof Socket) || socket instanceof TLSSocket) {
    return undefined;
  }
  if (!socket.remoteAddress) return drained(clock, socket);
  return PYTHON.test(userAgent) ? sleep(clock, TCP_DELAY_MS) : undefined;
}

async function drained(clock: Clock, socket: Socket): Promise<void> {
  const deadline = clock.monotonic() + READ_TIMEOUT_MS;
  for (let ms = 1; hasUnread(socket) && clock.monotonic() < deadline; ) {
    await sleep(clock, ms);
    ms = Math.min(2 * ms, MAX_POLL_MS);
  }
}

function hasUnread(socket: Socket): boolean {
  const bytes = new Int32Array(1);
  return ioctl(socketFd(socket), SIOCOUTQ, bytes) === 0 && bytes[0] !== 0;
}

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { closeSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import type { TestContext } from 'node:test';
import { createServer as createTlsServer, type TlsOptions } from 'node:tls';
import koffi from 'koffi';
import { freePort, LOOPBACK } from '../../../../support/loopback.ts';

interface StreamInit {
  readonly port?: number;
  readonly path?: string;
  readonly tls?: TlsOptions;
  readonly onSocket?: (socket: Socket) => void;
}

/** A TCP, TLS or Unix stream server that records what it receives. */
export async function streamCollector(t: TestContext, init: StreamInit = {}) {
  const chunks: Buffer[] = [];
  const sockets: Socket[] = [];
  const accept = (socket: Socket) => {
    sockets.push(socket);
    socket.on('error', () => {}).on('data', (chunk) => chunks.push(chunk));
    init.onSocket?.(socket);
  };
  const server = init.tls ? createTlsServer(init.tls, accept) : createServer(accept);
  const port = init.port ?? (await freePort());
  await once(
    server.listen(init.path ? { path: init.path } : { port, host: LOOPBACK }),
    'listening',
  );
  t.after(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  const bytes = () => Buffer.concat(chunks);
  const lines = () => bytes().toString().split('\n').slice(0, -1);
  return { address: `${LOOPBACK}:${port}`, sockets, bytes, lines };
}

export async function udpCollector(t: TestContext, port = 0) {
  const datagrams: Buffer[] = [];
  const socket = createSocket('udp4').on('message', (datagram) => datagrams.push(datagram));
  await once(socket.bind(port, LOOPBACK), 'listening');
  t.after(() => void socket.close());
  return { address: `${LOOPBACK}:${socket.address().port}`, datagrams };
}

const libc = koffi.load(null as unknown as string);
const socketCall = libc.func('int socket(int domain, int type, int protocol)');
const bind = libc.func('int bind(int fd, const void *address, uint32_t size)');
const recv = libc.func('int recv(int fd, _Out_ void *data, size_t size, int flags)');

/** A Unix datagram server. It reads only when the returned function is called. */
export function unixgramCollector(t: TestContext, path: string): () => Buffer[] {
  const [AF_UNIX, SOCK_DGRAM, MSG_DONTWAIT] = [1, 2, 0x40];
  const fd = socketCall(AF_UNIX, SOCK_DGRAM, 0);
  const address = Buffer.concat([Buffer.of(AF_UNIX, 0), Buffer.from(`${path}\0`)]);
  if (bind(fd, address, address.length) !== 0) throw new Error(`cannot bind ${path}`);
  t.after(() => closeSync(fd));
  const datagrams: Buffer[] = [];
  const buffer = Buffer.alloc(65_536);
  return () => {
    for (;;) {
      const size = recv(fd, buffer, buffer.length, MSG_DONTWAIT);
      if (size < 0) return datagrams;
      datagrams.push(Buffer.from(buffer.subarray(0, size)));
    }
  };
}

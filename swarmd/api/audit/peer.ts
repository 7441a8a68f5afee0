import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import koffi from 'koffi';
import { callerOf } from '../access/caller.ts';
import { socketFd } from '../http/node-internals.ts';

const SOL_SOCKET = 1;
const SO_PEERCRED = 17;
/** `struct ucred`: pid, uid and gid. */
const UCRED = { bytes: 12, uidAt: 4 };

const getsockopt = koffi
  .load(null as unknown as string)
  .func('int getsockopt(int fd, int level, int name, void *value, void *length)');

const unixPeers = new WeakMap<Socket, string | undefined>();

/** The client's IP address, or its user ID on a Unix socket. Undefined once the socket is closed. */
export function peerOf(request: IncomingMessage): string | undefined {
  const { socket } = request;
  if (unixPeers.has(socket)) return unixPeers.get(socket);
  const address = socket.remoteAddress?.replace(/^::ffff:(?=\d+\.)/, '');
  if (!address) return unixPeers.set(socket, unixPeerOf(socket)).get(socket);
  // Every client of the TLS option is root, so only its certificate tells them apart.
  const isRoot = socket instanceof TLSSocket && callerOf(request)?.Via === 'tls';
  const name = isRoot && socket.getPeerCertificate()?.subject?.CN;
  return name ? `${address} CN=${name}` : address;
}

function unixPeerOf(socket: Socket): string | undefined {
  const fd = socketFd(socket);
  if (fd < 0) return undefined;
  const ucred = Buffer.alloc(UCRED.bytes);
  if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, ucred, Uint32Array.of(UCRED.bytes)) !== 0) {
    return undefined;
  }
  // Other kinds of socket report -1.
  const uid = ucred.readUInt32LE(UCRED.uidAt);
  return uid === 0xffffffff ? undefined : `uid=${uid}`;
}

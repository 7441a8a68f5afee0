import { closeSync } from 'node:fs';
import { syscall } from '../syscalls.ts';

const AF_UNIX = 1;
const SOCK_DGRAM = 2;
const SOCK_CLOEXEC = 0o2000000;
const MSG_NOSIGNAL = 0x4000;
const FIOCLEX = 0x5451;
/** The size of the largest struct sockaddr. */
const ADDRESS_BYTES = 128;
/** The offset of the path in struct sockaddr_un. */
const PATH_AT = 2;

/**
 * Sends a datagram to the Unix socket at `path`; a leading `@` means the abstract namespace. Node has no Unix
 * datagram sockets. Throws a KernelError if there is no receiver.
 */
export function sendDatagram(path: string, text: string): void {
  const address = Buffer.from(`\0\0${path}`);
  address.writeUInt16LE(AF_UNIX);
  if (path.startsWith('@')) address[PATH_AT] = 0;
  const data = Buffer.from(text);
  const fd = syscall('socket', AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  try {
    syscall('sendto', fd, data, data.length, MSG_NOSIGNAL, address, address.length);
  } finally {
    closeSync(fd);
  }
}

/**
 * The path of the Unix socket `fd`: '' for an abstract one, undefined for another address family.
 * Throws a KernelError when it is no socket at all.
 */
export function unixSocketPath(fd: number): string | undefined {
  const address = Buffer.alloc(ADDRESS_BYTES);
  syscall('getsockname', fd, address, [address.length]);
  if (address.readUInt16LE() !== AF_UNIX) return undefined;
  return address.toString('utf8', PATH_AT, address.indexOf(0, PATH_AT));
}

/** Sets close-on-exec, so that child processes do not inherit `fd`. */
export function keepFromChildren(fd: number): void {
  syscall('ioctl', fd, FIOCLEX, null);
}

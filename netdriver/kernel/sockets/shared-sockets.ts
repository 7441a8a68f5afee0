import { closeSync, fstatSync, statSync } from 'node:fs';
import { SIOCGSKNS } from '../namespaces.ts';
import { socketAddress } from '../netlink/message.ts';
import { syscall } from '../syscalls.ts';

const AF_UNIX = 1;
const SOCK_STREAM = 1;
const SOCK_CLOEXEC = 0o2000000;
const F_DUPFD_CLOEXEC = 1030;
/** The same on all architectures. glibc has wrappers only since 2.36. */
const SYS_PIDFD_OPEN = 434;
const SYS_PIDFD_GETFD = 438;

export function socketPair(): [number, number] {
  const fds = new Int32Array(2);
  syscall('socketpair', AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds);
  return [fds[0] ?? -1, fds[1] ?? -1];
}

export function duplicate(fd: number): number {
  return syscall('fcntl', fd, F_DUPFD_CLOEXEC, 0);
}

/** Duplicates a socket of another process (Linux 5.6). Throws unless `fd` is still that socket. */
export function duplicateFrom(pid: number, { fd, inode }: { fd: number; inode: number }): number {
  const pidfd = syscall('syscall', SYS_PIDFD_OPEN, pid, 0, 0);
  try {
    const copy = syscall('syscall', SYS_PIDFD_GETFD, pidfd, fd, 0);
    if (fstatSync(copy).ino === inode) return copy;
    closeSync(copy);
    throw new Error(`process ${pid} has closed the socket`);
  } finally {
    closeSync(pidfd);
  }
}

/** Sends from a UDP socket without reading from it, which Node's sockets cannot do. */
export function sendUdp(fd: number, data: Buffer, to: { address: string; port: number }): void {
  const address = socketAddress(to.address, to.port);
  try {
    syscall('sendto', fd, data, data.length, 0, address, address.length);
  } catch {
    // Like any lost datagram.
  }
}

export function isInNamespace(socket: number, netnsPath: string): boolean {
  const fd = syscall('ioctl', socket, SIOCGSKNS, null);
  try {
    return fstatSync(fd).ino === statSync(netnsPath).ino;
  } finally {
    closeSync(fd);
  }
}

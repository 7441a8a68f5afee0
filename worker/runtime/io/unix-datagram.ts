import { closeSync } from 'node:fs';
import { getSystemErrorName } from 'node:util';
import koffi from 'koffi';
import { systemError } from '../system/libc.ts';

const AF_UNIX = 1;
const SOCK_DGRAM = 2;
const SOCK_NONBLOCK = 0o4000;
const SOCK_CLOEXEC = 0o2000000;
const SOCKADDR_UN_BYTES = 110;

const libc = koffi.load(null as unknown as string);
const socketCall = libc.func('int socket(int domain, int type, int protocol)');
const connectCall = libc.func('int connect(int fd, const void *address, uint32_t size)');
const sendCall = libc.func('intptr_t send(int fd, const void *data, size_t size, int flags)');

/** A connected, non-blocking Unix datagram socket, which Node lacks. Errors have an errno `code`. */
export class UnixDatagramSocket {
  #fd: number;

  constructor(path: string) {
    this.#fd = socketCall(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (this.#fd < 0) throw lastError('socket');
    const address = Buffer.alloc(SOCKADDR_UN_BYTES);
    address.set(new Uint8Array(Uint16Array.of(AF_UNIX).buffer));
    address.write(path, 2);
    if (connectCall(this.#fd, address, address.length) === 0) return;
    const error = lastError(`connect ${path}`);
    this.close();
    throw error;
  }

  /** False if the receiver's queue is full. */
  send(datagram: Buffer): boolean {
    if (Number(sendCall(this.#fd, datagram, datagram.length, 0)) >= 0) return true;
    if (koffi.errno() === koffi.os.errno['EAGAIN']) return false;
    throw lastError('send');
  }

  close(): void {
    if (this.#fd >= 0) closeSync(this.#fd);
    this.#fd = -1;
  }
}

function lastError(call: string): Error {
  return systemError(getSystemErrorName(-koffi.errno()), call);
}

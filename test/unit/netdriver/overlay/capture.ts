import { closeSync, openSync } from 'node:fs';
import { findInterface, syscall } from '../../../../netdriver/kernel/syscalls.ts';
import { isKernelError } from '../../../../netdriver/kernel/types.ts';

const AF_PACKET = 17;
const SOCK_RAW = 3;
/** All protocols, in network byte order. */
const ETH_P_ALL = 0x0300;
const SOL_SOCKET = 1;
const SO_RCVBUFFORCE = 33;
const BUFFER_BYTES = 32 * 1024 * 1024;
const MSG_DONTWAIT = 0x40;
const CLONE_NEWNET = 0x40000000;
const FRAME_MAX = 128 * 1024;

/** Every frame that passes the devices of a namespace, from now on. */
export class Capture {
  readonly #fd: number;

  constructor(netnsPath: string) {
    this.#fd = inNamespace(netnsPath, () => syscall('socket', AF_PACKET, SOCK_RAW, ETH_P_ALL));
    const size = Buffer.alloc(4);
    size.writeUInt32LE(BUFFER_BYTES);
    syscall('setsockopt', this.#fd, SOL_SOCKET, SO_RCVBUFFORCE, size, size.length);
  }

  end(): Buffer[] {
    const frames: Buffer[] = [];
    const frame = Buffer.alloc(FRAME_MAX);
    try {
      for (;;) {
        const size = syscall('recv', this.#fd, frame, frame.length, MSG_DONTWAIT);
        frames.push(Buffer.from(frame.subarray(0, size)));
      }
    } catch (error) {
      if (!isKernelError(error, 'EAGAIN', 'EWOULDBLOCK')) throw error;
      return frames;
    } finally {
      closeSync(this.#fd);
    }
  }
}

/** Sends frames as they are, as a program in a container can. */
export function sendFrames(netnsPath: string, device: string, frames: readonly Buffer[]): void {
  inNamespace(netnsPath, () => {
    const fd = syscall('socket', AF_PACKET, SOCK_RAW, 0);
    const address = Buffer.alloc(20);
    address.writeUInt16LE(AF_PACKET, 0);
    address.writeInt32LE(findInterface(device) ?? -1, 4);
    try {
      for (const frame of frames) {
        syscall('sendto', fd, frame, frame.length, 0, address, address.length);
      }
    } finally {
      closeSync(fd);
    }
  });
}

function inNamespace<T>(path: string, run: () => T): T {
  const home = openSync('/proc/thread-self/ns/net', 'r');
  const there = openSync(path, 'r');
  try {
    syscall('setns', there, CLONE_NEWNET);
    return run();
  } finally {
    syscall('setns', home, CLONE_NEWNET);
    closeSync(home);
    closeSync(there);
  }
}

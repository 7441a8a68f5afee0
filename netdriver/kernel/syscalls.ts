import { constants } from 'node:os';
import koffi from 'koffi';
import { KernelError } from './types.ts';

/** The handful of libc functions that Node has no words for. All return -1 on failure. */
const libc = koffi.load(null);

/** A classic BPF program: a number of instructions and where they are. */
koffi.struct('sock_fprog', { len: 'uint16_t', filter: 'void *' });

const calls = {
  setns: libc.func('int setns(int fd, int type)'),
  unshare: libc.func('int unshare(int flags)'),
  mount: libc.func('int mount(str source, str target, str type, ulong flags, void *data)'),
  umount2: libc.func('int umount2(str target, int flags)'),
  socket: libc.func('int socket(int domain, int type, int protocol)'),
  socketpair: libc.func('int socketpair(int domain, int type, int protocol, _Out_ void *fds)'),
  fcntl: libc.func('int fcntl(int fd, int command, int argument)'),
  syscall: libc.func('long syscall(long number, long first, long second, long third)'),
  bind: libc.func('int bind(int fd, void *address, uint32_t size)'),
  listen: libc.func('int listen(int fd, int backlog)'),
  getsockname: libc.func('int getsockname(int fd, _Out_ void *address, _Inout_ uint32_t *size)'),
  setsockopt: libc.func('int setsockopt(int fd, int level, int name, void *value, uint32_t size)'),
  /** With SO_ATTACH_FILTER. */
  setfilter: libc.func('setsockopt', 'int', ['int', 'int', 'int', 'sock_fprog *', 'uint32_t']),
  send: libc.func('intptr_t send(int fd, void *data, size_t size, int flags)'),
  sendto: libc.func(
    'intptr_t sendto(int fd, void *data, size_t size, int flags, void *address, uint32_t length)',
  ),
  memfd_create: libc.func('int memfd_create(str name, uint32_t flags)'),
  fallocate: libc.func('int fallocate(int fd, int mode, int64_t offset, int64_t length)'),
  waitpid: libc.func('int waitpid(int pid, _Out_ void *status, int options)'),
  ioctl: libc.func('int ioctl(int fd, ulong request, void *argument)'),
  poll: libc.func('int poll(_Inout_ void *fds, ulong count, int timeout)'),
  getsockopt: libc.func(
    'int getsockopt(int fd, int level, int name, _Inout_ void *value, _Inout_ uint32_t *size)',
  ),
  recv: libc.func('intptr_t recv(int fd, _Out_ void *data, size_t size, int flags)'),
};

const ifNameToIndex = libc.func('uint32_t if_nametoindex(str name)');
const ifIndexToName = libc.func('str if_indextoname(uint32_t index, _Out_ void *name)');
export const IFNAMSIZ = 16;

export type Syscall = keyof typeof calls;

/**
 * Calls it and throws a KernelError with the errno's name when it answers less than zero. A signal, as
 * that of a child that ended, may interrupt any call: then it is made again.
 */
export function syscall(name: Syscall, ...args: unknown[]): number {
  for (;;) {
    const result = Number((calls[name] as (...args: unknown[]) => number | bigint)(...args));
    if (result >= 0) return result;
    const errno = koffi.errno();
    if (errno !== constants.errno.EINTR) throw errnoError(errno, name);
  }
}

/** The same on a thread of the pool. What failed is not known there, only that it did. */
export function syscallAsync(name: Syscall, ...args: unknown[]): Promise<number> {
  return new Promise((resolve, reject) => {
    calls[name].async(...args, (error: Error | null, result: number | bigint) => {
      // Named here so that the buffers among them live until the call is over.
      const call = `${name} with ${args.length} arguments`;
      if (error) reject(error);
      else if (Number(result) < 0) reject(new KernelError('EIO', `${call} failed`));
      else resolve(Number(result));
    });
  });
}

/** Undefined when no device has that name. */
export function findInterface(name: string): number | undefined {
  return (ifNameToIndex(name) as number) || undefined;
}

/** Undefined when no device has that index. */
export function interfaceName(index: number): string | undefined {
  return (ifIndexToName(index, Buffer.alloc(IFNAMSIZ)) as string | null) ?? undefined;
}

const namesByErrno = new Map(
  Object.entries(constants.errno).map(([name, value]) => [value as number, name]),
);

export function errnoName(errno: number): string {
  return namesByErrno.get(errno) ?? `errno ${errno}`;
}

export function errnoError(errno: number, what: string): KernelError {
  const code = errnoName(errno);
  return new KernelError(code, `${what}: ${code}`);
}

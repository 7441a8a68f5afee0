import { closeSync, fstatSync, readdirSync, readSync, writeSync } from 'node:fs';
import koffi from 'koffi';
import { errnoError, syscall } from '../syscalls.ts';
import { KernelError } from '../types.ts';
import { exitOf } from './exits.ts';

const MFD_CLOEXEC = 1;
const POSIX_SPAWN_SETSIGDEF = 4;
const POSIX_SPAWN_SETSIGMASK = 8;
const POSIX_SPAWN_SETSID = 0x80;
const SIGNAL_SET_BYTES = 128;
/** Buffer size for opaque libc structures; the largest has 336 bytes. */
const STRUCT_BYTES = 512;

const libc = koffi.load(null);
const spawnp = libc.func(
  'int posix_spawnp(_Out_ void *pid, str file, void *actions, void *attributes, str *argv, str *envp)',
);
const initActions = libc.func('int posix_spawn_file_actions_init(void *actions)');
const addDup2 = libc.func('int posix_spawn_file_actions_adddup2(void *actions, int fd, int to)');
const destroyActions = libc.func('int posix_spawn_file_actions_destroy(void *actions)');

export interface Exit {
  readonly status: number;
  readonly output: string;
  readonly errors: string;
}

/**
 * Runs a program with exactly these arguments, without a shell. Node's `spawn` forks, which copies the
 * daemon's page tables and blocks the event loop for milliseconds, more as the daemon grows. posix_spawn
 * copies nothing and waits on a pool thread. Input and output are memfds, so no pipes need pumping.
 */
export function runProgram(argv: readonly string[], input: string): Promise<Exit> {
  return run(argv, input, (files) => start(argv, files));
}

/**
 * Runs a program that daemonizes. It inherits `passed` as descriptors 3 and up, and no others. It starts
 * before this function returns, and thus with the calling thread's priority.
 */
export function runDetached(argv: readonly string[], passed: readonly number[]): Promise<Exit> {
  return run(argv, '', async (files) => {
    const actions = actionsFor([...files, ...passed]);
    closeFrom(actions, files.length + passed.length);
    return startDetached(argv, actions);
  });
}

/** Native modules open files without close-on-exec. */
function closeFrom(actions: Buffer, first: number): void {
  try {
    libc.func('int posix_spawn_file_actions_addclosefrom_np(void *actions, int fd)')(
      actions,
      first,
    );
  } catch {
    // Before glibc 2.34.
    const addClose = libc.func('int posix_spawn_file_actions_addclose(void *actions, int fd)');
    for (const fd of readdirSync('/proc/self/fd').map(Number))
      if (fd >= first) addClose(actions, fd);
  }
}

async function run(
  argv: readonly string[],
  input: string,
  spawn: (files: readonly number[]) => Promise<number>,
): Promise<Exit> {
  if (argv.some((word) => word.includes('\0'))) {
    throw new KernelError('EINVAL', `an argument contains a NUL byte: ${JSON.stringify(argv)}`);
  }
  const files = [0, 1, 2].map(() => syscall('memfd_create', argv[0], MFD_CLOEXEC));
  const [stdin = -1, stdout = -1, stderr = -1] = files;
  try {
    // A positional write, because the child reads from this descriptor's offset.
    if (input) writeSync(stdin, input, 0);
    const status = await exitOf(await spawn(files));
    return { status, output: textOf(stdout), errors: textOf(stderr) };
  } finally {
    for (const fd of files) closeSync(fd);
  }
}

/**
 * Starts a program in its own session, and returns its PID, which the caller passes to `exitOf`. The
 * descriptors in `shared` keep their numbers in it. Synchronous, so that none is closed and reused meanwhile.
 */
export function spawnDetached(
  argv: readonly string[],
  files: readonly number[],
  shared: readonly number[],
): number {
  const actions = actionsFor(files);
  // Duplicating a descriptor onto itself clears close-on-exec.
  for (const fd of shared) addDup2(actions, fd, fd);
  return startDetached(argv, actions);
}

function startDetached(argv: readonly string[], actions: Buffer): number {
  const pid = new Int32Array(1);
  const errno: number = spawnp(pid, argv[0], actions, detached, [...argv, null], environment());
  destroyActions(actions);
  if (errno !== 0) throw errnoError(errno, `starting ${argv[0]}`);
  return pid[0] ?? 0;
}

/** `files` become the descriptors from 0 up. */
function actionsFor(files: readonly number[]): Buffer {
  const actions = Buffer.alloc(STRUCT_BYTES);
  initActions(actions);
  files.forEach((fd, to) => {
    addDup2(actions, fd, to);
  });
  return actions;
}

function environment(): (string | null)[] {
  return [`PATH=${process.env['PATH'] ?? ''}`, 'LC_ALL=C', null];
}

/** Resolves with the process id. */
function start(argv: readonly string[], files: readonly number[]): Promise<number> {
  const actions = actionsFor(files);
  const pid = new Int32Array(1);
  const parameters = [pid, argv[0], actions, attributes, [...argv, null], environment()];
  return new Promise((resolve, reject) => {
    spawnp.async(...parameters, (error: Error | null, errno: number) => {
      destroyActions(actions);
      if (error) reject(error);
      else if (errno !== 0) reject(errnoError(errno, `starting ${argv[0]}`));
      else resolve(pid[0] ?? 0);
    });
  });
}

/** Node ignores some signals and its threads block others; children must inherit neither. */
const attributes = signalsAsUsual();
const detached = signalsAsUsual(POSIX_SPAWN_SETSID);

function signalsAsUsual(otherFlags = 0): Buffer {
  const result = Buffer.alloc(STRUCT_BYTES);
  const [none, all] = [Buffer.alloc(SIGNAL_SET_BYTES), Buffer.alloc(SIGNAL_SET_BYTES, 0xff)];
  libc.func('int posix_spawnattr_init(void *attributes)')(result);
  libc.func('int posix_spawnattr_setsigmask(void *attributes, void *set)')(result, none);
  libc.func('int posix_spawnattr_setsigdefault(void *attributes, void *set)')(result, all);
  const flags = POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK | otherFlags;
  libc.func('int posix_spawnattr_setflags(void *attributes, short flags)')(result, flags);
  return result;
}

function textOf(fd: number): string {
  const { size } = fstatSync(fd);
  if (size === 0) return '';
  const bytes = Buffer.alloc(size);
  readSync(fd, bytes, 0, size, 0);
  return bytes.toString('utf8');
}

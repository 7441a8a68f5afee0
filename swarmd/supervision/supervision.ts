import { invalid, type SwarmError } from '../../common/base/errors.ts';
import { keepFromChildren, unixSocketPath } from '../../netdriver/index.ts';

/** A listening Unix socket that systemd passed. */
export interface PassedSocket {
  readonly fd: number;
  readonly path: string;
  /** From the package's swarmd.socket, which leaves the socket's group to the daemon. */
  readonly isPackaged: boolean;
}

/** How systemd wants to hear of a service that it started, and what it gave to it. */
export interface Supervision {
  /** Where to tell it; undefined where nobody asked. */
  readonly notifySocket?: string | undefined;
  /** Without a sign of life for so long, the service is taken for dead. */
  readonly watchdogMs?: number | undefined;
  readonly passed: readonly PassedSocket[];
}

/** File descriptors are passed from this one on. */
const FIRST_PASSED = 3;
/** FileDescriptorName= in the package's swarmd.socket. */
const PACKAGED_NAME = 'swarm-ts';

/**
 * Takes what systemd says out of the environment: the programs that this one starts would believe that
 * they are meant. Throws SWM_INVALID_ARGUMENT for a socket that other machines could reach.
 */
export function consumeSupervisionEnv(env: NodeJS.ProcessEnv, pid: number): Supervision {
  const take = (name: string) => {
    const value = env[name];
    delete env[name];
    return value;
  };
  const own = String(pid);
  const notifySocket = take('NOTIFY_SOCKET');
  const watchdogUs = Number(take('WATCHDOG_USEC') ?? 0);
  const isWatched = (take('WATCHDOG_PID') ?? own) === own;
  const count = Number(take('LISTEN_FDS') ?? 0);
  const isPassed = take('LISTEN_PID') === own;
  const names = take('LISTEN_FDNAMES')?.split(':') ?? [];
  const passed = Array.from({ length: isPassed ? count : 0 }, (_, index) => {
    const fd = FIRST_PASSED + index;
    keepFromChildren(fd);
    const path = unixSocketPath(fd);
    if (path === undefined) throw notUnix();
    return { fd, path, isPackaged: names[index] === PACKAGED_NAME };
  });
  return {
    notifySocket,
    watchdogMs: isWatched && watchdogUs > 0 ? watchdogUs / 1_000 : undefined,
    passed,
  };
}

function notUnix(): SwarmError {
  return invalid(
    'systemd passed a socket that is not a Unix socket: the API would be exposed to other machines',
    'Use a path in the socket unit, and "swarmd -H tcp://…" for remote access.',
  );
}

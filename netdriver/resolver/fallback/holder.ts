import { closeSync, fstatSync, openSync, readlinkSync } from 'node:fs';
import { Socket } from 'node:net';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Clock, type Timer, untilNextTick } from '../../../common/async/clock.ts';
import { ignoringErrors } from '../../../common/base/system-errors.ts';
import { exitOf } from '../../kernel/process/exits.ts';
import { spawnDetached } from '../../kernel/process/spawn.ts';
import { socketPair } from '../../kernel/sockets/shared-sockets.ts';
import { isKernelError } from '../../kernel/types.ts';
import type { HolderId } from './files.ts';

const EXTENSION = extname(import.meta.url);
/** Bundles keep the released name: an old daemon's holder execs that path after the package was upgraded. */
const PROGRAM_NAME = EXTENSION === '.mjs' ? 'standby-main' : 'fallback-main';
/** Beside this module in the sources, in dist/ and in the bundle. */
const PROGRAM = new URL(`./${PROGRAM_NAME}${EXTENSION}`, import.meta.url);
const HEARTBEAT_MS = 1_000;

/**
 * A shell that keeps the resolvers' sockets open, so that queries queue instead of being refused. It execs the
 * fallback resolver when the daemon's heartbeats end. An idle Node.js process would need ten times its memory.
 */
export class Holder {
  readonly id: HolderId;
  /** Resolves when it has become the fallback resolver and answers, or has exited. */
  readonly ended: Promise<void>;
  readonly #link: Socket;
  #heartbeat: Timer | undefined;

  constructor({ clock }: { clock: Clock }, init: { directory: string; fds: readonly number[] }) {
    const [own, stdin] = socketPair();
    try {
      this.id = { stdinInode: fstatSync(stdin).ino, pid: spawnShell(init, stdin) };
    } catch (error) {
      closeSync(own);
      throw error;
    } finally {
      closeSync(stdin);
    }
    this.#link = new Socket({ fd: own, readable: true, writable: true }).unref();
    this.#link.on('error', () => {}); // 'close' follows.
    this.ended = new Promise((resolve) => {
      this.#link.on('data', () => resolve());
      this.#link.on('close', () => {
        this.#heartbeat?.cancel();
        exitOf(this.id.pid).catch(() => {}); // Reaps it.
        resolve();
      });
    });
    const schedule = () => {
      this.#heartbeat = clock.setTimer(untilNextTick(clock, HEARTBEAT_MS), () => {
        this.#link.write('\n');
        schedule();
      });
    };
    schedule();
  }

  /** Makes it the fallback resolver now. */
  async activate(): Promise<void> {
    this.#heartbeat?.cancel();
    this.#link.ref().end();
    await this.ended;
    this.#link.unref();
  }
}

export function isRunning({ pid, stdinInode }: HolderId): boolean {
  const stdin = ignoringErrors(['ENOENT', 'ESRCH', 'EACCES'], () =>
    readlinkSync(`/proc/${pid}/fd/0`),
  );
  return stdin === `socket:[${stdinInode}]`;
}

/** A fallback resolver first answers the queries that it has read. */
export function terminate(holder: HolderId): void {
  if (isRunning(holder)) ignoringErrors(['ESRCH'], () => process.kill(holder.pid, 'SIGTERM'));
}

function spawnShell(init: { directory: string; fds: readonly number[] }, stdin: number): number {
  const loader = PROGRAM.pathname.endsWith('.ts') ? ['--import', 'tsx'] : [];
  const fallback = [process.execPath, ...loader, fileURLToPath(PROGRAM), init.directory];
  // Only bash's `read` has a timeout; 3 s is below the 5 s after which glibc gives up on a query.
  // Without --norc, bash reads ~/.bashrc if its stdin is a socket.
  const bash = ['/bin/bash', '--norc', '-c', 'while read -t 3 _; do :; done; exec "$@"'];
  const sh = ['/bin/sh', '-c', 'while read _; do :; done; exec "$@"'];
  const log = openSync(join(init.directory, 'standby.log'), 'a', 0o600);
  const spawn = (argv: readonly string[]) =>
    spawnDetached([...argv, 'swarm-dns', ...fallback], [stdin, log, log], init.fds);
  try {
    return spawn(bash);
  } catch (error) {
    if (!isKernelError(error, 'ENOENT', 'EACCES')) throw error;
    return spawn(sh);
  } finally {
    closeSync(log);
  }
}

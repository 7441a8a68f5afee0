import { spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
// Not the clock's `sleep`: its timers are unreferenced, and Node would exit while only this waits.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Clock } from '../../../common/async/clock.ts';
import { pollInterval } from '../../../common/async/poll-interval.ts';
import { SwarmError } from '../../../common/errors.ts';
import type { Logger } from '../../../common/logger.ts';
import { isSocketListening } from '../../../common/net/socket-probe.ts';
import { atNormalPriority } from '../../../common/process/priority.ts';
import { type ContainerdPaths, containerdConfig, containerdPaths } from './config.ts';

/** An administrator wants to know then what the daemon waits for. */
const SLOW_START_WARNING_MS = 15_000;
const STOP_TIMEOUT_MS = 10_000;
const POLL_MS = 10;

export interface PrivateContainerdComponents {
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * A containerd of our own. It is started detached and never stopped with us, so that containers
 * outlive the daemon; the next start finds it by its pid file and socket and goes on with it.
 */
export class PrivateContainerd {
  readonly paths: ContainerdPaths;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #binary: string;

  constructor(
    components: PrivateContainerdComponents,
    init: { stateDir: string; runDir: string; binary?: string },
  ) {
    this.#clock = components.clock;
    this.#logger = components.logger;
    this.#binary = init.binary ?? 'containerd';
    this.paths = containerdPaths(init.stateDir, init.runDir);
  }

  /** Resolves when it answers on its socket; returns at once when it does already. */
  async ensure(): Promise<void> {
    if (await isSocketListening(this.paths.socket)) return;
    if ((await this.#runningPid()) !== undefined) {
      if (await this.#answersInTime()) return;
      // It may be starting still, but also have lost its socket, or hang.
      await this.kill();
    }
    await this.#spawn();
    await this.#untilResponsive();
  }

  /** Its containers go on, and the next one takes them over. */
  kill(): Promise<void> {
    return this.#end('SIGKILL');
  }

  /** Ends it, and with it the adoption of its containers: for tearing a host down. */
  async terminate(): Promise<void> {
    await this.#end('SIGTERM');
    await rm(this.paths.pidFile, { force: true });
  }

  async #end(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const pid = await this.#runningPid();
    if (pid === undefined) return;
    process.kill(pid, signal);
    const deadline = this.#clock.monotonic() + STOP_TIMEOUT_MS;
    while ((await this.#runningPid()) === pid) {
      if (this.#clock.monotonic() > deadline) process.kill(pid, 'SIGKILL');
      await sleep(POLL_MS);
    }
  }

  async #spawn(): Promise<void> {
    const { paths } = this;
    await mkdir(paths.root, { recursive: true, mode: 0o700 });
    await mkdir(paths.state, { recursive: true, mode: 0o700 });
    await writeFile(paths.configFile, containerdConfig(paths), { mode: 0o600 });
    const log = openSync(paths.logFile, 'a', 0o600);
    try {
      // Containers have the priority of containerd.
      const child = atNormalPriority(() =>
        spawn(this.#binary, ['--config', paths.configFile], {
          detached: true,
          stdio: ['ignore', log, log],
          cwd: '/',
        }),
      );
      const failure = new Promise<never>((_, reject) => {
        child.once('error', (cause) => reject(cannotStart(this.#binary, cause)));
      });
      const spawned = new Promise<void>((resolve) => child.once('spawn', resolve));
      await Promise.race([failure, spawned]);
      child.unref();
      await writeFile(paths.pidFile, `${child.pid}\n`, { mode: 0o600 });
      this.#logger.info({ pid: child.pid, socket: paths.socket }, 'started containerd');
    } finally {
      closeSync(log);
    }
  }

  /** For as long as it lives: on a slow machine, or with much to recover, it takes minutes. */
  async #untilResponsive(): Promise<void> {
    const { logFile } = this.paths;
    if (await this.#answersInTime()) return;
    if ((await this.#runningPid()) !== undefined) {
      this.#logger.warn({ log: logFile }, 'still waiting for containerd to respond');
      if (await this.#answersInTime(Infinity)) return;
    }
    const log = await tailOf(logFile);
    throw new SwarmError('SWM_UNAVAILABLE', `containerd exited during startup: ${log}`, {
      hint: `See its log: ${logFile}.`,
    });
  }

  /** False also when it has ended. */
  async #answersInTime(ms = SLOW_START_WARNING_MS): Promise<boolean> {
    const deadline = this.#clock.monotonic() + ms;
    for (;;) {
      const start = this.#clock.monotonic();
      if (await isSocketListening(this.paths.socket)) return true;
      if (start > deadline || (await this.#runningPid()) === undefined) return false;
      await sleep(pollInterval(this.#clock.monotonic() - start, POLL_MS));
    }
  }

  async #runningPid(): Promise<number | undefined> {
    const text = await readFile(this.paths.pidFile, 'utf8').catch(() => '');
    const pid = Number.parseInt(text, 10);
    if (!(pid > 0) || !isAlive(pid)) return undefined;
    // The number may have been given to another program since.
    const command = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
    return command.includes(this.paths.configFile) ? pid : undefined;
  }
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

async function tailOf(path: string): Promise<string> {
  const text = await readFile(path, 'utf8').catch(() => '');
  return text.trim().split('\n').slice(-3).join(' | ') || 'no log output';
}

function cannotStart(binary: string, cause: Error): SwarmError {
  return new SwarmError('SWM_UNAVAILABLE', `Could not start ${binary}: ${cause.message}`, {
    hint: 'Install containerd and runc, or specify the socket of a running containerd.',
    cause,
  });
}

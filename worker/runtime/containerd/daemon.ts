import { spawn } from 'node:child_process';
import { closeSync, createReadStream, openSync } from 'node:fs';
import { mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
// Not the clock's `sleep`: its timers are unreferenced, and Node would exit while only this waits.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Clock } from '../../../common/async/clock.ts';
import { pollInterval } from '../../../common/async/poll-interval.ts';
import { Mutex } from '../../../common/async/semaphore.ts';
import { errorMessage, SwarmError } from '../../../common/base/errors.ts';
import { LOG_LIMITS } from '../../../common/limits/log.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { isSocketListening } from '../../../common/net/socket-probe.ts';
import { atNormalPriority } from '../../../common/system/process/priority.ts';
import { readOrEmpty } from '../system/optional-files.ts';
import { kill, runningPid } from '../system/processes.ts';
import { Binary, binaryVersion, fileIdentity } from './binary.ts';
import { BUNDLES_DIR, type ContainerdPaths, containerdConfig, containerdPaths } from './config.ts';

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
  readonly binary: Binary;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #lock = new Mutex();
  /** The identity of the binary, if this process started containerd. */
  #runningBinary: string | undefined;
  /** The identity of the last binary that was reported as unable to take over. */
  #reportedBinary: string | undefined;

  constructor(
    components: PrivateContainerdComponents,
    init: { stateDir: string; runDir: string; binary?: string },
  ) {
    this.#clock = components.clock;
    this.#logger = components.logger;
    this.binary = new Binary(init.binary ?? 'containerd');
    this.paths = containerdPaths(init.stateDir, init.runDir);
  }

  /** Resolves when it answers on its socket; returns at once when it does already. */
  ensure(): Promise<void> {
    return this.#lock.run(() => this.#ensure());
  }

  /**
   * Whether containerd should be restarted because its binary has changed: an old containerd cannot
   * start the shims of a newer one.
   */
  async isOutdated(): Promise<boolean> {
    const installed = await this.binary.identity();
    if (installed === undefined || installed === this.#runningBinary) return false;
    const pid = await this.#runningPid();
    if (pid === undefined) return false;
    const running = `/proc/${pid}/exe`;
    if (installed === (this.#runningBinary ?? (await fileIdentity(running)))) return false;
    const obstacle = await this.#obstacle(running);
    if (obstacle && installed !== this.#reportedBinary) {
      this.#reportedBinary = installed;
      this.#logger.warn(
        `keeping the running containerd, although its binary has changed: ${obstacle}`,
      );
    }
    return obstacle === undefined;
  }

  /** Containers keep running. */
  restart(): Promise<void> {
    return this.#lock.run(async () => {
      this.#logger.info('restarting containerd, because its binary has changed');
      await this.#end('SIGTERM');
      await this.#ensure();
    });
  }

  /** Cuts the log in place, because containerd keeps it open. */
  async trimLog(): Promise<void> {
    const { logFile } = this.paths;
    const { max } = LOG_LIMITS.containerd;
    const { size } = await stat(logFile);
    if (size <= max) return;
    const tail = Buffer.concat(
      await createReadStream(logFile, { start: size - max / 2, end: size }).toArray(),
    );
    await writeFile(logFile, tail.subarray(tail.indexOf('\n') + 1));
  }

  /** Why the installed binary cannot take over from `running` now. */
  async #obstacle(running: string): Promise<string | undefined> {
    let next: string;
    try {
      next = await binaryVersion(this.binary.program);
    } catch (error) {
      return `the new one does not run: ${errorMessage(error)}`;
    }
    const current = await binaryVersion(running).catch(() => '');
    const isDowngrade = Number.parseInt(next, 10) < Number.parseInt(current, 10);
    if (!isDowngrade || !(await this.#hasTasks())) return undefined;
    return `version ${next} would kill the containers of ${current}. Drain the node and stop its containers`;
  }

  async #hasTasks(): Promise<boolean> {
    const root = join(this.paths.state, BUNDLES_DIR);
    const list = (dir: string) => readdir(dir).catch(() => []);
    const bundles = await Promise.all((await list(root)).map((name) => list(join(root, name))));
    return bundles.flat().length > 0;
  }

  async #ensure(): Promise<void> {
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
    await this.#lock.run(() => this.#end('SIGTERM'));
    await rm(this.paths.pidFile, { force: true });
  }

  async #end(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const pid = await this.#runningPid();
    if (pid === undefined) return;
    kill(pid, signal);
    const deadline = this.#clock.monotonic() + STOP_TIMEOUT_MS;
    while ((await this.#runningPid()) === pid) {
      if (this.#clock.monotonic() > deadline) kill(pid);
      await sleep(POLL_MS);
    }
  }

  async #spawn(): Promise<void> {
    const { paths } = this;
    await mkdir(paths.root, { recursive: true, mode: 0o700 });
    await mkdir(paths.state, { recursive: true, mode: 0o700 });
    await writeFile(paths.configFile, containerdConfig(paths), { mode: 0o600 });
    this.binary.forgetPath();
    this.#runningBinary = await this.binary.identity();
    const log = openSync(paths.logFile, 'a', 0o600);
    try {
      // Containers have the priority of containerd.
      const child = atNormalPriority(() =>
        spawn(this.binary.program, ['--config', paths.configFile], {
          detached: true,
          stdio: ['ignore', log, log],
          cwd: '/',
        }),
      );
      const failure = new Promise<never>((_, reject) => {
        child.once('error', (cause) => reject(cannotStart(this.binary.program, cause)));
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

  #runningPid(): Promise<number | undefined> {
    return runningPid(this.paths.pidFile, this.paths.configFile);
  }
}

async function tailOf(path: string): Promise<string> {
  const text = await readOrEmpty(path);
  return text.trim().split('\n').slice(-3).join(' | ') || 'no log output';
}

function cannotStart(binary: string, cause: Error): SwarmError {
  return new SwarmError('SWM_UNAVAILABLE', `Could not start ${binary}: ${cause.message}`, {
    hint: 'Install containerd and runc, or specify the socket of a running containerd.',
    cause,
  });
}

import { type Clock, type Timer, untilNextTick } from '../../../common/async/clock.ts';
import type { Logger } from '../../../common/log/logger.ts';

export const ROUND_MS = 3_000;
/** Rounds, and not seconds: time in which this process stood still is nobody's silence. */
export const SILENT_ROUNDS = 7;

/** A first process whose end its shim has not taken note of. */
export interface UnreapedProcess {
  readonly exitCode: number;
  readonly shimPid: number;
}

export interface WatchdogComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Questions have answers of no interest: a failure is one too. */
  readonly containerd: {
    /** Whether somebody waits for an answer that should come soon. */
    isAwaited(): boolean;
    ask(): Promise<unknown>;
    /** Absent for one that is not ours. */
    readonly kill?: () => Promise<void>;
  };
  readonly shims: {
    /** Undefined while the process runs, and when it is gone. */
    unreaped(containerId: string, pid: number): UnreapedProcess | undefined;
    /** Whether it has ended, and was reaped. */
    isGone(pid: number): boolean;
    ask(containerId: string): Promise<unknown>;
    kill(shimPid: number): void;
  };
}

interface Watched {
  readonly pid: number;
  isAsked: boolean;
  exitCode?: number;
}

/**
 * Kills a containerd or a shim that lives and answers nothing, since their deaths are what the daemon
 * recovers from. No container that runs is ended by it: they outlive containerd, and a shim is killed only
 * when its container has ended. Nobody is asked anything while there is no reason for doubt.
 */
export class Watchdog {
  readonly #components: WatchdogComponents;
  readonly #watched = new Map<string, Watched>();
  #timer: Timer | undefined;
  /** Since the question that containerd has not answered; undefined without one. */
  #silentRounds: number | undefined;

  constructor(components: WatchdogComponents) {
    this.#components = components;
  }

  start(): void {
    const { clock } = this.#components;
    this.#timer = clock.setTimer(untilNextTick(clock, ROUND_MS), () => {
      this.start();
      this.#checkContainerd();
      for (const [id, watched] of this.#watched) this.#checkShim(id, watched);
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /**
   * Watches the first process of a container until `ended` settles. Resolves with its exit code if its shim
   * had to be killed, which takes that knowledge along.
   */
  async watch(id: string, pid: number, ended: Promise<unknown>): Promise<number | undefined> {
    const watched: Watched = { pid, isAsked: false };
    this.#watched.set(id, watched);
    await ended.catch(() => {});
    this.#watched.delete(id);
    return watched.exitCode;
  }

  #checkContainerd(): void {
    const { containerd, logger } = this.#components;
    if (this.#silentRounds === undefined) {
      if (!containerd.isAwaited() && !this.#isExitUnreported()) return;
      this.#silentRounds = 0;
      whenAnswered(containerd.ask(), () => {
        this.#silentRounds = undefined;
      });
    } else if (++this.#silentRounds === SILENT_ROUNDS) {
      const end = containerd.kill ? 'restarting it' : 'restart it manually';
      logger.error(`containerd is not responding: ${end}. Containers keep running`);
      containerd
        .kill?.()
        .catch((err: unknown) => logger.error({ err }, 'failed to kill containerd'));
    }
  }

  #isExitUnreported(): boolean {
    return [...this.#watched.values()].some(({ pid }) => this.#components.shims.isGone(pid));
  }

  /** A process may take long to end, as with much memory; then its shim answers. */
  #checkShim(id: string, watched: Watched): void {
    const { logger, shims } = this.#components;
    const ended = shims.unreaped(id, watched.pid);
    if (!ended) return;
    if (watched.isAsked) {
      logger.error({ id }, 'shim of an exited container is not responding, killing it');
      watched.exitCode = ended.exitCode;
      shims.kill(ended.shimPid);
      return;
    }
    watched.isAsked = true;
    whenAnswered(shims.ask(id), () => {
      watched.isAsked = false;
    });
  }
}

function whenAnswered(question: Promise<unknown>, then: () => void): void {
  question.then(then, then);
}

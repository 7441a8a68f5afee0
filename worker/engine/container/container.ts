import type { Timer } from '../../../common/async/clock.ts';
import { SwarmError } from '../../../common/errors.ts';
import type { LogFile } from '../../runtime/io/log-file.ts';
import type { ProcessIo } from '../../runtime/io/process-io.ts';
import type { OciSpec } from '../../runtime/oci/types.ts';
import { OutputHub } from '../exec/output-hub.ts';
import { StdinGate } from '../exec/stdin-gate.ts';
import { Mutex } from '../mutex.ts';
import { networksOf } from '../network/view.ts';
import type { Container } from '../types.ts';
import { shownMounts } from '../volume/mounts.ts';
import { type ContainerRecord, isActive } from './record.ts';

/** One life of a container's process, from its start to the end of its clean-up. */
export interface Run {
  readonly io: ProcessIo;
  readonly log: LogFile | undefined;
  /** For further processes in the same container. */
  readonly spec: OciSpec;
  /** Resolves when the exit has been dealt with; never rejects. */
  readonly over: Promise<void>;
}

export interface ExitResult {
  readonly exitCode: number;
  readonly error?: string;
}

/** A container as the engine holds it: its record, and what exists only while the daemon runs. */
export class ContainerEntry {
  /** Start, stop, remove and networks of one container happen one after the other. */
  readonly lock = new Mutex();
  /**
   * No further process starts while the container is paused: its start would not end before the pause,
   * and what ends the pause would wait for it.
   */
  readonly execStarts = new Mutex();
  /** Attached clients; they may be there before the process is. */
  readonly output = new OutputHub();
  record: ContainerRecord;
  run: Run | undefined;
  stdin = new StdinGate();
  restartTimer: Timer | undefined;
  /** While a start waits for the managers: aborted by whoever wants the container to end. */
  attaching: AbortController | undefined;
  /** Its user restarts it: between the two it keeps its addresses of the swarm. */
  restartsAtOnce = false;
  restartDelayMs = 0;
  /** An "oom" event was told during this run. */
  oomReported = false;
  removed = false;
  /** No start was tried, by this daemon or an earlier one: nothing can be left of one. */
  isUntried: boolean;
  readonly #exitWaiters = new Set<(result: ExitResult) => void>();
  readonly #removalWaiters = new Set<(result: ExitResult) => void>();

  constructor(record: ContainerRecord, { isUntried = false } = {}) {
    this.record = record;
    this.isUntried = isUntried;
  }

  get id(): string {
    return this.record.id;
  }

  get active(): boolean {
    return isActive(this.record);
  }

  lastExit(): ExitResult {
    const { exitCode, error } = this.record.state;
    return error ? { exitCode, error } : { exitCode };
  }

  nextExit(signal?: AbortSignal): Promise<ExitResult> {
    return waitIn(this.#exitWaiters, signal);
  }

  removal(signal?: AbortSignal): Promise<ExitResult> {
    return waitIn(this.#removalWaiters, signal);
  }

  notifyExit(): void {
    notify(this.#exitWaiters, this.lastExit());
  }

  /** Whoever waits for an exit that cannot come any more is told too. */
  notifyRemoval(): void {
    const { exitCode } = this.record.state;
    notify(this.#exitWaiters, { exitCode });
    notify(this.#removalWaiters, { exitCode });
  }

  /** A start that waits for an address of the swarm fails, and lets go of the lock. */
  stopAttaching(): void {
    const message = `container ${this.id} was stopped while waiting for a swarm network attachment`;
    this.attaching?.abort(new SwarmError('SWM_CONFLICT', message));
  }

  cancelRestart(): boolean {
    this.stopAttaching();
    const waiting = this.restartTimer !== undefined;
    this.restartTimer?.cancel();
    this.restartTimer = undefined;
    return waiting;
  }

  view(networkIdOf: (network: string) => string): Container {
    const { record } = this;
    return {
      id: record.id,
      name: record.name,
      createdAt: record.createdAt,
      config: record.config,
      hostConfig: record.hostConfig,
      imageId: record.imageId,
      state: record.state,
      restartCount: record.restartCount,
      mounts: shownMounts(record),
      networks: networksOf(record, networkIdOf),
      ports: record.sandbox?.info.ports ?? [],
      taskId: record.taskId,
    };
  }
}

type Waiters = Set<(result: ExitResult) => void>;

function waitIn(waiters: Waiters, signal?: AbortSignal): Promise<ExitResult> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(signal.reason);
    const onAbort = () => {
      waiters.delete(done);
      reject(signal?.reason);
    };
    const done = (result: ExitResult) => {
      signal?.removeEventListener('abort', onAbort);
      resolve(result);
    };
    waiters.add(done);
    signal?.addEventListener('abort', onAbort, { once: true });
  });
}

function notify(waiters: Waiters, result: ExitResult): void {
  for (const done of [...waiters]) {
    waiters.delete(done);
    done(result);
  }
}

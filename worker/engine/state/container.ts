import { waitFor } from '../../../common/async/abort.ts';
import type { Timer } from '../../../common/async/clock.ts';
import { deferred } from '../../../common/async/deferred.ts';
import { Listeners } from '../../../common/async/listeners.ts';
import { Mutex } from '../../../common/async/semaphore.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import type { Mount } from '../../../proto/gen/containerd/types.ts';
import type { LogFile } from '../../runtime/io/log-file.ts';
import type { ProcessIo } from '../../runtime/io/process-io.ts';
import type { OciSpec } from '../../runtime/oci/types.ts';
import { networksOf } from '../record/network-view.ts';
import { type ContainerRecord, isActive } from '../record/record.ts';
import type { Container } from '../types.ts';
import { shownMounts } from '../volume/mounts.ts';
import { FrozenTime } from './frozen-time.ts';
import { OutputHub } from './output-hub.ts';
import { StdinGate } from './stdin-gate.ts';
import { Waits } from './waits.ts';

/** One run of a container's process, from its start to the end of its cleanup. */
export interface Run {
  readonly io: ProcessIo;
  readonly log: LogFile | undefined;
  /** The base for exec processes. */
  readonly spec: OciSpec;
  /** Resolves when the exit has been handled; never rejects. */
  readonly over: Promise<void>;
}

export interface ExitResult {
  readonly exitCode: number;
  readonly error?: string;
}

/** A container's stored record plus its in-memory state. */
export class ContainerEntry {
  /** Serializes start, stop, remove and network changes. */
  readonly lock = new Mutex();
  /**
   * Keeps execs from starting while the container is paused: such a start would block until the
   * unpause, which in turn would wait for the start.
   */
  readonly execStarts = new Mutex();
  /** Starts can wait for a remote mount while they hold the lock; a stop or removal cancels them. */
  readonly starts = new Waits();
  /** The same for copies and user lookups, which only a forced removal cancels. */
  readonly fileAccesses = new Waits();
  /** Attached clients, which may attach before the process starts. */
  readonly output = new OutputHub();
  readonly frozenTime = new FrozenTime();
  record: ContainerRecord;
  run: Run | undefined;
  stdin = new StdinGate();
  restartTimer: Timer | undefined;
  /** Set while a start waits for the managers; aborted to stop the container. */
  attaching: AbortController | undefined;
  /** Set during a user's restart, across which the container keeps its swarm addresses. */
  restartsAtOnce = false;
  restartDelayMs = 0;
  /** An "oom" event was emitted during this run. */
  oomReported = false;
  /** The process has exited, and its cleanup runs. */
  isExiting = false;
  seedConflicts: readonly string[] = [];
  /** Why the runtime cannot run its health check. */
  probeError: string | undefined;
  /** By its last stop. */
  requestsCut = 0;
  removed = false;
  /** The mounts of its new snapshot. Set until the first start attempt, which has no leftovers to clean up. */
  freshRootfs: readonly Mount[] | undefined;
  #launch: { readonly ended: Promise<void>; readonly end: () => void } | undefined;
  #networks: { readonly record: ContainerRecord; readonly view: Container['networks'] } | undefined;
  readonly #exitWaiters = new Listeners<[ExitResult]>();
  readonly #removalWaiters = new Listeners<[ExitResult]>();

  constructor(record: ContainerRecord, { freshRootfs }: { freshRootfs?: readonly Mount[] } = {}) {
    this.record = record;
    this.freshRootfs = freshRootfs;
  }

  get id(): string {
    return this.record.id;
  }

  get active(): boolean {
    return isActive(this.record);
  }

  /** Pending from just before the container's cgroup is created until its record has the outcome. */
  get launch(): Promise<void> | undefined {
    return this.#launch?.ended;
  }

  beginLaunch(): void {
    const { promise: ended, resolve: end } = deferred();
    this.#launch ??= { ended, end };
  }

  endLaunch(): void {
    this.#launch?.end();
    this.#launch = undefined;
  }

  lastExit(): ExitResult {
    const { exitCode, error } = this.record.state;
    return error ? { exitCode, error } : { exitCode };
  }

  nextExit(signal?: AbortSignal): Promise<ExitResult> {
    return waitFor(signal, (resolve) => this.#exitWaiters.add(resolve));
  }

  removal(signal?: AbortSignal): Promise<ExitResult> {
    return waitFor(signal, (resolve) => this.#removalWaiters.add(resolve));
  }

  notifyExit(): void {
    this.#exitWaiters.emit(this.lastExit());
  }

  /** Also wakes exit waiters, since no exit can follow. */
  notifyRemoval(): void {
    const { exitCode } = this.record.state;
    this.#exitWaiters.emit({ exitCode });
    this.#removalWaiters.emit({ exitCode });
  }

  /** Fails a start that is waiting for a swarm address, which releases the lock. */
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
      ...(record.imageManifest ? { imageManifest: record.imageManifest } : {}),
      state: record.state,
      healthLog: record.healthLog,
      restartCount: record.restartCount,
      mounts: shownMounts(record),
      networks: this.#networksOf(networkIdOf),
      ports: record.sandbox?.info.ports ?? [],
      taskId: record.taskId,
      ...(record.restart && { restart: record.restart }),
      ...(record.stoppedByUser && { stoppedByUser: true }),
      ...(this.probeError && { probeError: this.probeError }),
      ...(this.requestsCut > 0 && { requestsCut: this.requestsCut }),
      ...(this.record.canary && { canary: this.record.canary }),
      ...(this.record.allowLists && { allowLists: this.record.allowLists }),
      ...(this.seedConflicts.length > 0 && { seedConflicts: this.seedConflicts }),
    };
  }

  /** A task's controller asks dozens of times per start, and the record changes a few times. */
  #networksOf(networkIdOf: (network: string) => string): Container['networks'] {
    const { record } = this;
    if (this.#networks?.record === record) return this.#networks.view;
    const view = networksOf(record, networkIdOf);
    // Without a sandbox, a name may come to mean another network.
    this.#networks = record.sandbox && { record, view };
    return view;
  }
}

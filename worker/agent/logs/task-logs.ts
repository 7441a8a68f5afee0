import { type Clock, sleep } from '../../../common/async/clock.ts';
import { errorMessage, isSwarmError } from '../../../common/base/errors.ts';
import { LogMerge } from '../../../common/docker/logs/log-merge.ts';
import {
  identityOf,
  selectsTask,
  type TaskIdentity,
} from '../../../common/docker/logs/log-selector.ts';
import { TASK_LOG_LIMITS } from '../../../common/limits/task-logs.ts';
import type { Logger } from '../../../common/log/logger.ts';
import {
  type LogMessage,
  LogSelector,
  LogStream,
  LogSubscriptionOptions,
  type SubscriptionMessage,
} from '../../../proto/gen/swarm/logs.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { exitOf, taskLogFacts } from '../../engine/logs/kept/facts.ts';
import { serviceKey } from '../../engine/logs/kept/retention.ts';
import type {
  EngineApi,
  LogExpiry,
  TaskExit,
  TaskLogFacts,
  TaskLogOptions,
} from '../../engine/types.ts';
import { exitMessage, gapMessage, headerOf, lineMessage } from './log-messages.ts';

/** The tasks of this node. */
export interface TaskSource {
  tasks(): readonly Task[];
}

export interface TaskLogsComponents {
  readonly engine: EngineApi;
  readonly tasks: TaskSource;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** How long a follower's lines are collected after a small batch. */
const BATCH_MS = 20;
const SMALL_BATCH = 10;
/** A container's last output is stamped this long after its exit, at most. */
const DRAIN_MS = 10_000;

/**
 * The logs of all tasks that one subscription selects, removed ones included, merged by time. When
 * it follows, also those of containers that start later.
 */
export class TaskLogs {
  readonly #components: TaskLogsComponents;
  readonly #nodeId: string;
  readonly #selector: LogSelector;
  readonly #options: LogSubscriptionOptions;
  /** Undefined for all lines. */
  readonly #tail: number | undefined;
  readonly #merge = new LogMerge();
  /** By container ID, which a log keeps when its container is removed. */
  readonly #seen = new Set<string>();
  readonly #linesByService = new Map<string, number>();
  readonly #gaps: LogMessage[] = [];
  readonly #stopped = new AbortController();
  readonly #pastUntil = new AbortController();
  #unfinished = 0;

  constructor(
    components: TaskLogsComponents,
    init: { nodeId: string; subscription: SubscriptionMessage },
  ) {
    this.#components = components;
    this.#nodeId = init.nodeId;
    this.#selector = init.subscription.selector ?? LogSelector.fromPartial({});
    this.#options = init.subscription.options ?? LogSubscriptionOptions.fromPartial({});
    // Negative counts from the end: -1 is no line, -11 the last ten.
    this.#tail = this.#options.tail < 0 ? -this.#options.tail - 1 : undefined;
  }

  /** An empty batch marks the end of the backlog. Throws SWM_INVALID_ARGUMENT if the pattern is too slow. */
  async *read(signal: AbortSignal): AsyncGenerator<LogMessage[]> {
    const { engine, clock } = this.#components;
    const { follow, listsTasks, storedTasksOnly, until } = this.#options;
    const { logs, expiries } = storedTasksOnly
      ? { logs: [], expiries: [] }
      : await engine.taskLogs.kept();
    const kept = this.#unseen([...logs]).sort((a, b) => b.createdAt - a.createdAt);
    const existing = this.#unseen(this.#containers());
    if (listsTasks) {
      const tasks = [...existing, ...kept].filter(({ sidecar }) => !sidecar);
      yield tasks
        .slice(0, TASK_LOG_LIMITS.matches.max)
        .map((one) => headerOf({ ...one, details: {} }));
      return;
    }
    const unsubscribe = engine.onEvent(({ type, action, id }) => {
      if (!follow || type !== 'container' || action !== 'start') return;
      const started = this.#containers();
      // The reader of a restarted container has ended with the previous run.
      const known = this.#seen.has(id) && started.find(({ containerId }) => containerId === id);
      if (known && engine.get(id).restart)
        this.#add(known, undefined, engine.get(id).state.startedAt);
      for (const facts of this.#unseen(started)) this.#add(facts, undefined);
    });
    const end = () => {
      this.#pastUntil.abort();
      this.#endIfFinished();
    };
    const timer = follow && until ? clock.setTimer(until.getTime() - clock.now(), end) : undefined;
    const cancel = () => this.#stopped.abort(signal.reason);
    signal.addEventListener('abort', cancel, { once: true });
    try {
      signal.throwIfAborted();
      this.#unfinished++;
      for (const facts of existing) this.#add(facts, this.#tail);
      await this.#addKept(kept);
      this.#unfinished--;
      this.#endIfFinished();
      let isCaughtUp = false;
      for await (const batch of this.#merge.read(signal)) {
        if (batch.length === 0) {
          isCaughtUp = true;
          this.#noteExpiries(expiries);
        }
        while (this.#options.annotates && this.#gaps.length > 0)
          yield this.#gaps.splice(0, SMALL_BATCH);
        yield batch;
        if (follow && isCaughtUp && batch.length < SMALL_BATCH)
          await sleep(clock, BATCH_MS, signal);
      }
    } finally {
      unsubscribe();
      timer?.cancel();
      signal.removeEventListener('abort', cancel);
      this.#stopped.abort(new Error('the subscription has ended'));
      this.#pastUntil.abort();
      this.#merge.close();
    }
  }

  /** Those that have started. A container outlives its task while it is being removed. */
  #containers(): TaskLogFacts[] {
    const { engine, tasks } = this.#components;
    const byId = new Map(tasks.tasks().map((task) => [task.id, task]));
    return engine.list().flatMap((container) => {
      if (container.taskId === '' || container.state.status === 'created') return [];
      const task = byId.get(container.taskId);
      const facts = taskLogFacts(container, {}, task && identityOf(task));
      return this.#selects(facts) ? [{ ...facts, details: this.#detailsOf(container.id) }] : [];
    });
  }

  #detailsOf(containerId: string): TaskLogFacts['details'] {
    try {
      return this.#components.engine.logDetails(containerId);
    } catch {
      // A template that fails costs the attributes, not the lines.
      return {};
    }
  }

  /** A log with another node ID is from a swarm that this machine has left. */
  #selects(task: TaskIdentity): boolean {
    return task.nodeId === this.#nodeId && selectsTask(this.#selector, task);
  }

  #unseen(logs: readonly TaskLogFacts[]): TaskLogFacts[] {
    const unseen = logs.filter(
      (one) =>
        !this.#seen.has(one.containerId) &&
        this.#selects(one) &&
        this.#overlaps(one.createdAt, (one.exit?.at ?? Infinity) + DRAIN_MS),
    );
    for (const { containerId } of unseen) this.#seen.add(containerId);
    return unseen;
  }

  #overlaps(from: number, to: number): boolean {
    const { since, until } = this.#options;
    return to >= (since?.getTime() ?? -Infinity) && from <= (until?.getTime() ?? Infinity);
  }

  /** A service's removed tasks share one tail, newest first: a cron job has hundreds of them. */
  async #addKept(logs: readonly TaskLogFacts[]): Promise<void> {
    const remaining = new Map<string, number>();
    for (const facts of logs) {
      const key = `${serviceKey(facts)}/${facts.sidecar}`;
      const tail = remaining.get(key) ?? this.#tail;
      if (tail === 0) continue;
      if (tail !== undefined) {
        const count = await this.#count(facts, tail);
        remaining.set(key, tail - count);
        if (count === 0 && this.#options.grep) continue;
      }
      this.#add(facts, tail);
    }
  }

  async #count({ containerId }: TaskLogFacts, tail: number): Promise<number> {
    let count = 0;
    try {
      for await (const lines of this.#components.engine.taskLogs.read(
        containerId,
        this.#readOptions(tail),
      )) {
        this.#stopped.signal.throwIfAborted();
        count += lines.length;
      }
    } catch (error) {
      // The second read reports an unreadable file.
      if (this.#stopped.signal.aborted || isSwarmError(error, 'SWM_INVALID_ARGUMENT')) throw error;
    }
    return count;
  }

  #readOptions(tail: number | undefined): TaskLogOptions {
    const { streams, since, until, grep } = this.#options;
    const wants = (stream: LogStream) => streams.length === 0 || streams.includes(stream);
    return {
      stdout: wants(LogStream.STDOUT),
      stderr: wants(LogStream.STDERR),
      follow: false,
      grep,
      tailsUntil: true,
      cancel: this.#stopped.signal,
      ...(tail !== undefined && { tail }),
      ...(since && { since: since.getTime() }),
      ...(until && { until: until.getTime() }),
    };
  }

  #add(facts: TaskLogFacts, tail: number | undefined, restartedAt?: number): void {
    this.#unfinished++;
    this.#merge.defer(facts.createdAt, () => {
      void this.#copy(facts, tail, restartedAt).finally(() => {
        this.#unfinished--;
        this.#endIfFinished();
      });
    });
  }

  #endIfFinished(): void {
    const follows = this.#options.follow && !this.#pastUntil.signal.aborted;
    if (!follows && this.#unfinished === 0) this.#merge.close();
  }

  async #copy(facts: TaskLogFacts, tail: number | undefined, restartedAt?: number): Promise<void> {
    const { engine, logger } = this.#components;
    const { annotates, follow, grep } = this.#options;
    const lane = this.#merge.lane();
    const header = headerOf(facts);
    // The reader ends between two files once its signal is aborted, so that must wait for the backlog.
    const following = new AbortController();
    const stopFollowing = () => following.abort();
    const onCaughtUp = () => {
      lane.release();
      if (this.#pastUntil.signal.aborted) stopFollowing();
      else this.#pastUntil.signal.addEventListener('abort', stopFollowing);
    };
    const options = { ...this.#readOptions(tail), follow, onCaughtUp, signal: following.signal };
    if (restartedAt) options.since = Math.max(restartedAt, options.since ?? 0);
    let skip = restartedAt ? 0 : Math.max(0, this.#options.tail);
    let lastLineAt = 0;
    try {
      if (!facts.hasLog) this.#gaps.push(gapMessage(header, 'driver'));
      else if (annotates && !restartedAt) await this.#noteRotation(facts, tail);
      for await (const all of engine.taskLogs.read(facts.containerId, options)) {
        if (this.#stopped.signal.aborted) return;
        const lines = all.slice(skip).map((line) => lineMessage(header, line));
        skip = Math.max(0, skip - all.length);
        lastLineAt = lines.at(-1)?.timestamp?.getTime() ?? lastLineAt;
        const key = serviceKey(facts);
        this.#linesByService.set(key, (this.#linesByService.get(key) ?? 0) + lines.length);
        await lane.push(lines);
      }
      const wantsExit = annotates && !facts.sidecar && (lastLineAt > 0 || !grep);
      if (!wantsExit) return;
      if (!facts.exit) lane.release();
      const exit = facts.exit ?? (follow ? await this.#exitOf(facts) : undefined);
      if (exit && this.#overlaps(exit.at, exit.at))
        await lane.push([exitMessage(header, exit, lastLineAt)]);
    } catch (error) {
      if (this.#stopped.signal.aborted) return;
      if (isSwarmError(error, 'SWM_INVALID_ARGUMENT')) return this.#merge.close(error);
      logger.info(
        { taskId: facts.taskId, err: errorMessage(error) },
        'failed to read task log to the end',
      );
      this.#gaps.push(gapMessage(header, 'unreadable'));
    } finally {
      this.#pastUntil.signal.removeEventListener('abort', stopFollowing);
      lane.release();
    }
  }

  /** The engine records an exit shortly after it closes the log. */
  async #exitOf({ containerId }: TaskLogFacts): Promise<TaskExit | undefined> {
    const { engine } = this.#components;
    try {
      await engine.wait(containerId, 'not-running', this.#pastUntil.signal);
      return exitOf(engine.get(containerId));
    } catch {
      const { logs } = await engine.taskLogs.kept();
      return [...logs].find((one) => one.containerId === containerId)?.exit;
    }
  }

  /** Only if the request reaches back beyond the oldest line that is left. */
  async #noteRotation(facts: TaskLogFacts, tail: number | undefined): Promise<void> {
    const { taskLogs } = this.#components.engine;
    if (tail === 0 || !taskLogs.isTruncated(facts.containerId)) return;
    let oldest = facts.exit?.at ?? this.#components.clock.now();
    const all = { stdout: true, stderr: true, follow: false, cancel: this.#stopped.signal };
    for await (const [first] of taskLogs.read(facts.containerId, all)) {
      if (!first) continue;
      oldest = Date.parse(first.time);
      break;
    }
    if (!this.#overlaps(facts.createdAt, oldest - 1)) return;
    if (tail !== undefined && (await this.#count(facts, tail)) >= tail) return;
    this.#gaps.push(gapMessage(headerOf(facts), 'rotated', oldest));
  }

  #noteExpiries(expiries: readonly LogExpiry[]): void {
    // An expiry names one task, and stands for others.
    const selector = { ...this.#selector, taskIds: [] };
    if (selector.search?.taskPrefix) return;
    for (const expiry of expiries) {
      if (expiry.nodeId !== this.#nodeId || !selectsTask(selector, expiry)) continue;
      const lines = this.#linesByService.get(serviceKey(expiry)) ?? 0;
      if (lines < (this.#tail ?? Infinity) && this.#overlaps(expiry.from, expiry.until))
        this.#gaps.push(gapMessage(headerOf(expiry), expiry.reason, expiry.until));
    }
  }
}

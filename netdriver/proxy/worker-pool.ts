import { freemem } from 'node:os';
import { sleep } from '../../common/async/clock.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { StateFile } from '../base/state-file.ts';
import { type Backend, countingNames, type HaproxyVersion } from './config/index.ts';
import { requestCount, sumResponses, TOTALS_FORMAT, type Totals } from './counters.ts';
import { workersToEvict } from './eviction.ts';
import { type WorkerRecord, workerFile } from './saved-state.ts';
import type { RouteStats } from './types.ts';
import { Worker, type WorkerComponents } from './worker.ts';

const DRAIN_POLL_MS = 100;

/** The current worker, which accepts connections, and the old ones, which finish theirs. */
export class WorkerPool {
  reloads = 0;
  readonly #components: WorkerComponents;
  readonly #totalsFile: StateFile<Totals>;
  /** Oldest first. */
  readonly #workers = new Set<Worker>();
  /** Workers that the previous daemon may have left in the middle of their start. */
  readonly #strays = new Set<string>();
  #current: Worker | undefined;
  #totals: Totals['backends'] = {};
  #lastId = 0;
  #hasRun = false;

  constructor(components: WorkerComponents) {
    this.#components = components;
    this.#totalsFile = new StateFile(components.directory.path('totals.json'), TOTALS_FORMAT);
  }

  get all(): Worker[] {
    return [...this.#workers];
  }

  get current(): Worker | undefined {
    return this.#current;
  }

  /** `takeOver` copies the descriptors of the newest worker, and throws if that one has retired. */
  async adopt(takeOver: (pid: number, record: WorkerRecord) => void): Promise<void> {
    const { directory, logger } = this.#components;
    const warn = (error: unknown): undefined => {
      logger.warn({ error: errorMessage(error) }, 'cannot adopt an HAProxy process');
    };
    this.#totals = (await this.#totalsFile.load().catch(warn))?.backends ?? {};
    for (const id of directory.workerIds()) {
      this.#lastId = Number(id);
      const worker = directory.pidOf(id) && (await this.#connect(id).catch(warn));
      if (worker) await worker.traffic.skipPast().catch(warn);
      else this.#strays.add(id);
    }
    await this.#removeStrays();
    const newest = this.#current;
    if (!newest) return;
    try {
      takeOver(newest.pid ?? 0, newest.record);
      directory.relayTo(newest.id);
    } catch (error) {
      warn(error);
      this.#current = undefined;
      // Frees the ports, and keeps the open connections.
      await this.retireOld();
    }
  }

  /** Replaces the current worker with the one that `launch` starts. */
  async add(record: WorkerRecord, launch: (id: string) => Promise<void>): Promise<void> {
    const { directory, logger } = this.#components;
    const id = String(++this.#lastId);
    const isReload = this.#hasRun;
    try {
      await workerFile(directory, id).save(record);
      await launch(id);
      await this.#connect(id);
    } catch (error) {
      await directory.removeWorker(id);
      throw error;
    }
    directory.relayTo(id);
    if (isReload) this.reloads++;
    logger.info({ pid: directory.pidOf(id) }, isReload ? 'reloaded HAProxy' : 'started HAProxy');
  }

  /** Makes the current and adopted workers follow the tasks of `backends`, and forgets the counters of other routes. */
  follow(backends: readonly Backend[], version: HaproxyVersion): void {
    for (const worker of this.#workers) {
      if (worker === this.#current || !worker.servers.isFollowing)
        worker.servers.follow(backends, version);
    }
    const names = new Set(backends.flatMap(countingNames));
    this.#totals = Object.fromEntries(
      Object.entries(this.#totals).filter(([name]) => names.has(name)),
    );
  }

  async retireOld(): Promise<void> {
    await Promise.all(
      this.#old().map((worker) => worker.retire().catch(() => this.remove(worker))),
    );
  }

  /** Removes the old workers that have no connections or exceed the limit, and probes the current one. */
  async collect(): Promise<void> {
    await this.#removeStrays();
    await this.retireOld();
    for (const worker of this.all) {
      const { isRetired, needsReload: hadFailed } = worker;
      const connections = await worker.connections();
      if (isRetired) worker.measureMemory();
      if (!isRetired || connections) continue;
      if (connections === 0) await Promise.allSettled([worker.sample(), worker.traffic.read()]);
      // One timeout may be the daemon's own stall.
      if (connections === 0 || hadFailed) await this.remove(worker);
    }
    await this.#evict();
  }

  /** Stops accepting connections, and waits for the active requests. */
  async drain(timeoutMs: number): Promise<void> {
    const { clock } = this.#components;
    const deadline = clock.monotonic() + timeoutMs;
    const last = this.#current;
    await this.retireOld();
    this.#current = undefined;
    await last?.closeListeners().catch(() => this.remove(last));
    while (clock.monotonic() < deadline) {
      await this.sample();
      if (this.all.every((worker) => worker.activeRequests === 0)) return;
      await sleep(clock, DRAIN_POLL_MS);
    }
  }

  /** Kills the worker, and keeps its last sampled counters. */
  async remove(worker: Worker): Promise<void> {
    if (!this.#workers.delete(worker)) return;
    if (worker === this.#current) this.#current = undefined;
    for (const [name, { responses }] of worker.samples) {
      if (requestCount(responses) > 0)
        this.#totals[name] = sumResponses([this.#totals[name], responses]);
    }
    await Promise.all([worker.servers.stop(), this.#components.directory.removeWorker(worker.id)]);
    await this.#totalsFile.save({ backends: this.#totals });
  }

  async sample(): Promise<void> {
    await Promise.all(this.all.map((worker) => worker.sample()));
  }

  /** As of the last `sample`. */
  countersOf(
    backend: Backend,
  ): Pick<RouteStats, 'backends' | 'requests' | 'responses' | 'latencyMs'> {
    const names = countingNames(backend);
    const responses = sumResponses(
      names.flatMap((name) => [
        this.#totals[name],
        ...this.all.map(({ samples }) => samples.get(name)?.responses),
      ]),
    );
    const samples = names.map((name) => this.#current?.samples.get(name));
    return {
      backends: samples.reduce((sum, sample) => sum + (sample?.serversUp ?? 0), 0),
      requests: requestCount(responses),
      responses,
      latencyMs: samples.find((sample) => sample?.latencyMs)?.latencyMs ?? 0,
    };
  }

  #old(): Worker[] {
    return this.all.filter((worker) => worker !== this.#current);
  }

  /** Makes a running worker the current one. */
  async #connect(id: string): Promise<Worker> {
    const record = await workerFile(this.#components.directory, id).loadSaved();
    const worker = new Worker(this.#components, id, record);
    await worker.servers.read();
    this.#workers.add(worker);
    this.#current = worker;
    this.#hasRun = true;
    return worker;
  }

  async #removeStrays(): Promise<void> {
    const { directory } = this.#components;
    for (const id of this.#strays) {
      if (directory.pidOf(id)) await directory.removeWorker(id);
    }
  }

  async #evict(): Promise<void> {
    if (workersToEvict(this.#old(), freemem()).length === 0) return;
    // Fresh counters put idle keep-alive connections before WebSockets.
    await this.sample();
    for (const worker of workersToEvict(this.#old(), freemem())) {
      const { pid, activeRequests } = worker;
      this.#components.logger.warn(
        { pid, activeRequests },
        'old HAProxy processes are too many or use too much memory: closing the connections of the least busy one',
      );
      await this.remove(worker);
    }
  }
}

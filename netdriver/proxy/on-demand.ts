import { waitFor } from '../../common/async/abort.ts';
import { Listeners } from '../../common/async/listeners.ts';
import { TriggerLoop } from '../../common/async/trigger-loop.ts';
import { errorMessage } from '../../common/base/errors.ts';
import type { EntryListeners, FailingRoute, RefusedRoute } from '../../proto/gen/swarm/routes.ts';
import type { CheckedService, TrafficSample } from '../../proto/gen/swarm/samples.ts';
import { ProxyDirectory } from './directory.ts';
import { StoredTable } from './stored-table.ts';
import type { Supervisor, SupervisorComponents } from './supervisor.ts';
import type {
  AccessLogEntry,
  AccessLogQuery,
  EntryProxy,
  LeaderState,
  ProxyStatus,
  RouteStats,
  RouteTable,
} from './types.ts';

const RETRY_MS = 1_000;

/** The entry proxy. Its code is loaded, and HAProxy runs, only while the node has routes. */
export class OnDemandProxy implements EntryProxy {
  readonly #components: SupervisorComponents;
  readonly #directory: ProxyDirectory;
  readonly #started = new Listeners();
  readonly #held = new Listeners();
  readonly #failing = new Listeners();
  readonly #stored: StoredTable;
  /** The last write of `#stored`. */
  #storing = Promise.resolve();
  #leaderState: LeaderState = 'connected';
  #loop: TriggerLoop | undefined;
  /** `saved` is the table of the previous run, if it left one. */
  #table: RouteTable | 'saved' | undefined = 'saved';
  #onLoaded: (() => void) | undefined;
  #supervisor: Supervisor | undefined;
  #error: string | undefined;

  constructor(
    components: SupervisorComponents,
    init: { readonly runDir: string; readonly stateDir: string },
  ) {
    this.#components = components;
    this.#directory = new ProxyDirectory(init.runDir);
    this.#stored = new StoredTable(components, init.stateDir);
  }

  /** Call before adopting published ports, which the HAProxy of a previous run may override. */
  async adoptPorts(): Promise<void> {
    if (!this.#directory.exists()) return;
    const { loadTable } = await import('./saved-state.ts');
    // `start` reports a table that cannot be read.
    const table = await loadTable(this.#components, this.#directory).catch(() => undefined);
    await this.#components.portOverride.settle(table?.settings.listeners);
  }

  /** Adopts the HAProxy of a previous run. */
  async start(): Promise<void> {
    this.#loop = new TriggerLoop(this.#components, {
      act: () => this.#reconcile(),
      retryMs: RETRY_MS,
      onFailure: (cause) => {
        const error = `cannot set up the entry proxy: ${errorMessage(cause)}`;
        if (error !== this.#error) this.#components.logger.error(error);
        this.#error = error;
      },
    });
    await this.#loop.start();
  }

  /** HAProxy keeps serving. */
  async stop(): Promise<void> {
    await this.#loop?.stop();
    await this.#detach();
    await this.#storing;
  }

  /** Like `setRoutes(undefined)`, but resolves when HAProxy has exited. */
  async clear(): Promise<void> {
    this.#table = undefined;
    await this.#stored.save(undefined);
    await this.#loop?.stop();
    await this.#reconcile().finally(() => this.start());
  }

  setRoutes(table: RouteTable | undefined, onLoaded?: () => void): void {
    if (table !== this.#table) this.#storing = this.#stored.save(table);
    this.#table = table;
    this.#onLoaded = onLoaded;
    this.#loop?.fire();
  }

  setLeaderState(state: LeaderState): void {
    this.#leaderState = state;
    this.#supervisor?.holds.setLeaderState(state);
    if (state === 'lost' && this.#table === 'saved') this.#loop?.fire();
  }

  failHealthChecks(): void {
    this.#supervisor?.failHealthChecks();
  }

  error(): string | undefined {
    return this.#error ?? this.#supervisor?.error;
  }

  refusedRoutes(): readonly RefusedRoute[] {
    return this.#supervisor?.refusedRoutes() ?? [];
  }

  failingRoutes(): readonly FailingRoute[] {
    return this.#supervisor?.failingRoutes() ?? [];
  }

  onFailingRoutes(listener: () => void): () => void {
    return this.#failing.add(listener);
  }

  listeners(): EntryListeners | undefined {
    return this.#supervisor?.listeners();
  }

  status(): ProxyStatus | undefined {
    return this.#supervisor?.status();
  }

  async stats(): Promise<readonly RouteStats[]> {
    return this.#supervisor?.stats() ?? [];
  }

  async takeTraffic(): Promise<TrafficSample[] | undefined> {
    return this.#supervisor?.takeTraffic();
  }

  async takeChecked(): Promise<CheckedService[]> {
    return this.#supervisor?.takeChecked() ?? [];
  }

  onHeld(listener: () => void): () => void {
    return this.#held.add(listener);
  }

  async *logs(query: AccessLogQuery, signal: AbortSignal): AsyncIterable<AccessLogEntry> {
    let read = this.#supervisor;
    if (read) yield* read.logs(query, signal);
    while (query.follow && !signal.aborted) {
      if (this.#supervisor && this.#supervisor !== read) {
        read = this.#supervisor;
        yield* read.logs(query, signal);
      } else {
        await waitFor(signal, (resolve) => this.#started.add(resolve)).catch(() => {});
      }
    }
  }

  async #reconcile(): Promise<void> {
    await this.#restore();
    const [table, onLoaded] = [this.#table, this.#onLoaded];
    if (!table) {
      await this.#supervisor?.drain();
      await this.#detach();
      await this.#directory.remove();
      await this.#components.portOverride.settle(undefined);
      onLoaded?.();
    } else if (table !== 'saved' || this.#directory.exists()) {
      this.#supervisor ??= await this.#attach();
      if (table !== 'saved') this.#supervisor.setRoutes(table, onLoaded);
      this.#supervisor.holds.setLeaderState(this.#leaderState);
      this.#started.emit();
    }
    this.#error = undefined;
  }

  /** Only as a last resort, because the access rules on disk may be out of date. */
  async #restore(): Promise<void> {
    const { logger, routedTasks } = this.#components;
    const isNeeded = () => this.#table === 'saved' && this.#leaderState === 'lost';
    if (!isNeeded() || this.#directory.hasTable() || routedTasks.needsLeaderKeys?.()) return;
    const table = await this.#stored.load();
    if (!table || !isNeeded()) return;
    logger.warn('no leader is reachable: serving the stored routes, without HTTPS and basic-auth');
    this.#table = table;
  }

  async #attach(): Promise<Supervisor> {
    const { Supervisor } = await import('./supervisor.ts');
    this.#directory.mount();
    const supervisor = new Supervisor(this.#components, this.#directory, {
      onHeld: () => this.#held.emit(),
      onFailingRoutes: () => this.#failing.emit(),
    });
    await supervisor.start();
    return supervisor;
  }

  async #detach(): Promise<void> {
    const supervisor = this.#supervisor;
    this.#supervisor = undefined;
    await supervisor?.stop();
  }
}

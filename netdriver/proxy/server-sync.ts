import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import { TriggerLoop } from '../../common/async/trigger-loop.ts';
import { ROUTE_LIMITS } from '../../common/limits/routes.ts';
import {
  addServer,
  type Backend,
  canaryIdIn,
  deleteServer,
  disableServer,
  FILES,
  type HaproxyVersion,
  parseServerName,
  type Server,
  serversOf,
  setSplit,
  splitEntries,
  withCompanions,
} from './config/index.ts';
import type { ProxyDirectory } from './directory.ts';
import type { KnownTasks } from './known-tasks.ts';
import type { RuntimeApi } from './runtime-api.ts';

const RETRY_MS = 500;
/** Longer than a request retries its connection, during which it still refers to the server. */
const DELETE_AFTER_MS = 10_000;
/** For so long, an old worker may still have held requests that need a server. */
const HOLDING_MS = 2 * ROUTE_LIMITS.holdTime.max * 1000;

interface Components extends Pacing {
  readonly api: RuntimeApi;
  readonly directory: ProxyDirectory;
  readonly tasks: KnownTasks;
  readonly onFailure: (error: unknown) => void;
}

interface DisabledServer {
  readonly backend: string;
  readonly server: string;
  readonly deleteAt: number;
}

/** Reconciles the servers and splits of one worker with the ready tasks, through the runtime API. */
export class ServerSync {
  readonly #components: Components;
  readonly #backends = new Map<string, Backend>();
  /** The enabled servers, for each backend that the worker has. */
  readonly #enabled = new Map<string, Set<string>>();
  /** By `backend/server`, in the order of `deleteAt`. */
  readonly #disabled = new Map<string, DisabledServer>();
  /** The worker's map of splits, by main backend. */
  readonly #splits = new Map<string, string>();
  readonly #dirty = new Set<string>();
  #loop: TriggerLoop | undefined;
  #retiredAt = Number.POSITIVE_INFINITY;

  constructor(components: Components) {
    this.#components = components;
  }

  /** Reads which backends, servers and splits the worker has. */
  async read(): Promise<void> {
    const { api, directory } = this.#components;
    const splits = await api.query(`show map ${directory.config}/${FILES.splits}`);
    for (const [, name = '', entry = ''] of splits.matchAll(/^0x\w+ (\S+) (\S+)$/gm))
      this.#splits.set(name, entry);
    for (const name of (await api.query('show backend')).split('\n').slice(1)) {
      this.#enabled.set(name, new Set());
    }
    const lines = (await api.query('show servers state')).split('\n').slice(2);
    const slices = new TimeSlices(this.#components, "read HAProxy's servers");
    for (const line of lines) {
      const [, backend = '', , server = '', , , adminState] = line.split(' ', 7);
      if (!parseServerName(server)) continue;
      if (adminState === '0') this.#enabled.get(backend)?.add(server);
      else this.#deleteLater(backend, server);
      if (slices.isUsedUp) await slices.next();
    }
  }

  /** Learns a route's tasks from the servers of an adopted worker. */
  adoptTasks(route: Backend): void {
    const { tasks } = this.#components;
    const canaryId = canaryIdIn(this.#splits.get(route.name));
    for (const backend of withCompanions(route)) {
      const isCanary = backend.role === 'canary';
      if (backend.role === 'fallback' || (isCanary && !canaryId)) continue;
      for (const server of this.#enabled.get(backend.name) ?? [])
        tasks.adopt(backend, server, isCanary ? canaryId : undefined);
    }
  }

  get isFollowing(): boolean {
    return this.#loop !== undefined;
  }

  /** For a worker that gets no new requests. Servers are still disabled, which ends their health checks. */
  stopAdding(): void {
    this.#retiredAt = this.#components.clock.monotonic();
  }

  /** Starts, or updates the backends. Those that are not listed keep following their services. */
  follow(backends: readonly Backend[], version: HaproxyVersion): void {
    for (const backend of backends) {
      if (this.#backends.get(backend.name) === backend || !this.#enabled.has(backend.name))
        continue;
      this.#backends.set(backend.name, backend);
      this.#dirty.add(backend.name);
    }
    if (!this.#loop) this.#start(version);
    this.#loop?.fire();
  }

  /** Without `serviceIds`, all tasks may have changed. */
  refresh(serviceIds?: ReadonlySet<string>): void {
    for (const { name, source } of this.#backends.values()) {
      if (serviceIds?.has(source.serviceId) ?? true) this.#dirty.add(name);
    }
    if (this.#dirty.size > 0) this.#loop?.fire();
  }

  async stop(): Promise<void> {
    await this.#loop?.stop();
  }

  #start(version: HaproxyVersion): void {
    // Includes the removed routes of an adopted worker, whose addresses other tasks may get.
    for (const name of this.#enabled.keys()) this.#dirty.add(name);
    for (const { companions } of this.#backends.values()) {
      for (const { name } of companions) this.#dirty.delete(name);
    }
    this.#loop = new TriggerLoop(this.#components, {
      act: (signal) => this.#reconcile(version, signal),
      retryMs: RETRY_MS,
      onFailure: this.#components.onFailure,
    });
    void this.#loop.start();
  }

  async #reconcile(version: HaproxyVersion, signal: AbortSignal): Promise<void> {
    const slices = new TimeSlices(this.#components, "reconcile HAProxy's servers");
    for (const name of this.#dirty) {
      signal.throwIfAborted();
      this.#dirty.delete(name);
      await this.#reconcileRoute(name, version).catch((error: unknown) => {
        this.#dirty.add(name);
        throw error;
      });
      if (slices.isUsedUp) await slices.next();
    }
    await this.#deleteDisabled(version);
    if (this.#disabled.size > 0) this.#loop?.fireIn(DELETE_AFTER_MS);
  }

  /** Adds servers, moves the split, and only then disables, so that no request meets an empty backend. */
  async #reconcileRoute(name: string, version: HaproxyVersion): Promise<void> {
    const route = this.#backends.get(name);
    if (!route) return this.#disableExcept(name, []);
    const tasks = this.#components.tasks.of(route.source.serviceId);
    const wanted = withCompanions(route).map((backend) => ({
      backend,
      servers: serversOf(backend, tasks),
    }));
    if (this.#isAdding(route)) {
      // The fallback first: a server in another backend releases the held requests.
      for (const { backend, servers } of [...wanted].reverse())
        await this.#add(backend, servers, version);
      for (const [key, entry] of splitEntries(route, tasks)) await this.#setSplit(key, entry);
    }
    for (const { backend, servers } of wanted) await this.#disableExcept(backend.name, servers);
  }

  #isAdding({ source }: Backend): boolean {
    const graceMs = source.holdsRequests ? HOLDING_MS : 0;
    return this.#components.clock.monotonic() < this.#retiredAt + graceMs;
  }

  async #add(backend: Backend, servers: readonly Server[], version: HaproxyVersion): Promise<void> {
    const enabled = this.#enabled.get(backend.name);
    for (const server of servers) {
      if (!enabled || enabled.has(server.name)) continue;
      await this.#components.api.run(addServer(backend, server, version));
      this.#disabled.delete(`${backend.name}/${server.name}`);
      enabled.add(server.name);
    }
  }

  async #setSplit(name: string, entry: string): Promise<void> {
    const { api, directory } = this.#components;
    if (!this.#splits.has(name) || this.#splits.get(name) === entry) return;
    await api.run([setSplit(name, entry, directory.config)]);
    this.#splits.set(name, entry);
  }

  async #disableExcept(name: string, servers: readonly Server[]): Promise<void> {
    const enabled = this.#enabled.get(name) ?? new Set<string>();
    const wanted = new Set(servers.map((server) => server.name));
    for (const server of enabled) {
      if (wanted.has(server)) continue;
      await this.#components.api.run([disableServer(name, server)]);
      enabled.delete(server);
      this.#deleteLater(name, server);
    }
  }

  #deleteLater(backend: string, server: string): void {
    const deleteAt = this.#components.clock.monotonic() + DELETE_AFTER_MS;
    this.#disabled.set(`${backend}/${server}`, { backend, server, deleteAt });
  }

  async #deleteDisabled(version: HaproxyVersion): Promise<void> {
    const now = this.#components.clock.monotonic();
    for (const [key, { backend, server, deleteAt }] of this.#disabled) {
      if (deleteAt > now || this.#dirty.size > 0) return;
      const { text, success } = deleteServer(backend, server, version);
      const reply = await this.#components.api.query(text);
      this.#disabled.delete(key);
      if (!success.test(reply)) this.#deleteLater(backend, server);
    }
  }
}

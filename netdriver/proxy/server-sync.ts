import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import { TriggerLoop } from '../../common/async/trigger-loop.ts';
import {
  addServer,
  type Backend,
  deleteServer,
  disableServer,
  type HaproxyVersion,
  parseServerName,
  serversOf,
} from './config/index.ts';
import type { KnownTasks } from './known-tasks.ts';
import type { RuntimeApi } from './runtime-api.ts';

const RETRY_MS = 500;
/** Longer than a request retries its connection, during which it still refers to the server. */
const DELETE_AFTER_MS = 10_000;

interface Components extends Pacing {
  readonly api: RuntimeApi;
  readonly tasks: KnownTasks;
  readonly onFailure: (error: unknown) => void;
}

interface DisabledServer {
  readonly backend: string;
  readonly server: string;
  readonly deleteAt: number;
}

/** Reconciles the servers of one worker with the ready tasks, through the runtime API. */
export class ServerSync {
  readonly #components: Components;
  readonly #backends = new Map<string, Backend>();
  /** The enabled servers, for each backend that the worker has. */
  readonly #enabled = new Map<string, Set<string>>();
  /** By `backend/server`, in the order of `deleteAt`. */
  readonly #disabled = new Map<string, DisabledServer>();
  readonly #dirty = new Set<string>();
  #loop: TriggerLoop | undefined;
  #isAdding = true;

  constructor(components: Components) {
    this.#components = components;
  }

  /** Reads which backends and servers the worker has. */
  async read(): Promise<void> {
    const { api } = this.#components;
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

  enabledServers(backend: Backend): Iterable<string> {
    return this.#enabled.get(backend.name) ?? [];
  }

  get isFollowing(): boolean {
    return this.#loop !== undefined;
  }

  /** For a worker that gets no new requests. Servers are still disabled, which ends their health checks. */
  stopAdding(): void {
    this.#isAdding = false;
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
      await this.#reconcileBackend(name, version).catch((error: unknown) => {
        this.#dirty.add(name);
        throw error;
      });
      if (slices.isUsedUp) await slices.next();
    }
    await this.#deleteDisabled(version);
    if (this.#disabled.size > 0) this.#loop?.fireIn(DELETE_AFTER_MS);
  }

  /** Adds before it disables, so that the backend is never empty in between. */
  async #reconcileBackend(name: string, version: HaproxyVersion): Promise<void> {
    const { api, tasks } = this.#components;
    const backend = this.#backends.get(name);
    const enabled = this.#enabled.get(name) ?? new Set<string>();
    const unwanted = new Set(enabled);
    if (backend) {
      for (const server of serversOf(backend, tasks.of(backend.source.serviceId))) {
        if (unwanted.delete(server.name) || !this.#isAdding) continue;
        await api.run(addServer(backend, server, version));
        this.#disabled.delete(`${name}/${server.name}`);
        enabled.add(server.name);
      }
    }
    for (const server of unwanted) {
      await api.run([disableServer(name, server)]);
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

import { statSync } from 'node:fs';
import { endsWithin } from '../../common/async/deadline.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { EntryListeners } from '../../proto/gen/swarm/routes.ts';
import type { PortOverride } from '../bridge/port-override.ts';
import {
  type Backend,
  type CompiledHost,
  countingNames,
  type HaproxyVersion,
  type ProxyConfig,
} from './config/index.ts';
import { Haproxy } from './haproxy.ts';
import type { HostListener, HostListeners } from './listeners.ts';
import type { LogFile } from './log-file.ts';
import { Quarantine } from './quarantine.ts';
import { saveTable } from './saved-state.ts';
import type { HeldSignal } from './traffic/held-signal.ts';
import type { RouteTable } from './types.ts';
import { certificateDigests, type WorkerComponents } from './worker.ts';
import type { WorkerPool } from './worker-pool.ts';

/** The pause after a reload, per running worker: the more old ones linger, the more changes are coalesced. */
const RELOAD_PAUSE_MS = 250;
const MAX_RELOAD_PAUSE_MS = 3_000;
const RETIRE_TIMEOUT_MS = 2_000;

interface Components extends WorkerComponents {
  readonly pool: WorkerPool;
  readonly listeners: HostListeners;
  readonly portOverride: PortOverride;
  readonly log: LogFile;
  readonly held: HeldSignal;
  readonly searchPath?: string;
}

/** What the current worker serves. */
interface Loaded {
  readonly table: RouteTable;
  readonly hosts: readonly CompiledHost[];
  readonly backends: readonly Backend[];
  /** Why routes are not served, by route name. */
  readonly errors: ReadonlyMap<string, string>;
  /** By backend name. */
  readonly routeNames: ReadonlyMap<string, string>;
}

/** Loads route tables into HAProxy: through the runtime API if possible, otherwise by a reload. */
export class Loader {
  readonly quarantine = new Quarantine();
  loaded: Loaded | undefined;
  readonly #components: Components;
  #haproxy: Haproxy | undefined;
  #reloadedAt = Number.NEGATIVE_INFINITY;

  constructor(components: Components) {
    this.#components = components;
  }

  /** Whether the last reload is too recent for another. */
  get isPausing(): boolean {
    const { clock, pool } = this.#components;
    const workers = pool.current ? pool.all.length : 1;
    return (
      clock.monotonic() <
      this.#reloadedAt + Math.min(workers * RELOAD_PAUSE_MS, MAX_RELOAD_PAUSE_MS)
    );
  }

  /** Makes adopted workers follow their tasks. `table` is the one that they last loaded. */
  async adopt(table: RouteTable): Promise<void> {
    const { pool, tasks } = this.#components;
    const haproxy = await this.#find();
    const { hosts } = await haproxy.render(table, tasks);
    const newest = pool.all.at(-1);
    for (const backend of hosts.flatMap((host) => host.backends))
      newest?.servers.adoptTasks(backend);
    this.#follow(table, hosts, haproxy.environment.version);
  }

  /** Throws why `table` is not served as assigned. */
  async load(table: RouteTable, namespace: string): Promise<void> {
    const { pool, listeners, portOverride } = this.#components;
    try {
      await this.#find();
      await this.#loadOnFreePorts(table, namespace);
    } finally {
      listeners.closeExcept(pool.current?.record.listeners ?? []);
      await portOverride.settle(pool.current && this.loaded?.table.settings.listeners);
    }
  }

  /** Reloads with the installed program. If that fails, the running one is kept, and no host is quarantined. */
  async upgrade(namespace: string): Promise<void> {
    const { clock, logger, pool, tasks } = this.#components;
    const table = this.loaded?.table;
    if (!table) return;
    try {
      const haproxy = await Haproxy.find(this.#components, this.#components.searchPath);
      const config = await haproxy.render(this.quarantine.apply(table), tasks);
      this.#haproxy = haproxy;
      await this.#reload(haproxy, config, this.#listen(table), namespace);
      await endsWithin(clock, RETIRE_TIMEOUT_MS, pool.retireOld());
      this.#follow(table, config.hosts, haproxy.environment.version);
    } catch (error) {
      logger.warn(
        { error: errorMessage(error) },
        'HAProxy or one of its libraries was replaced, but does not start; the old process keeps serving',
      );
    }
  }

  async #find(): Promise<Haproxy> {
    const known = this.#haproxy;
    if (known && !known.isReplaced) return known;
    // Without a usable program, the running worker still takes certificates.
    this.#haproxy = await Haproxy.find(this.#components, this.#components.searchPath).catch(
      (error): Haproxy => {
        if (known) return known;
        throw error;
      },
    );
    return this.#haproxy;
  }

  /** While a changed port is busy, routes keep being updated on the previous ports. */
  async #loadOnFreePorts(table: RouteTable, namespace: string): Promise<void> {
    try {
      this.#listen(table);
    } catch (error) {
      const previous = this.loaded?.table.settings.listeners;
      if (previous) {
        const { httpPort, httpsPort } = previous;
        const listeners = EntryListeners.create({
          ...table.settings.listeners,
          httpPort,
          httpsPort,
        });
        await this.#load({ ...table, settings: { ...table.settings, listeners } }, namespace);
      }
      throw error;
    }
    await this.#load(table, namespace);
  }

  #listen({ settings }: RouteTable): HostListener[] {
    const { listeners, portOverride } = this.#components;
    portOverride.vacate(settings.listeners);
    const { httpPort, httpsPort } = settings.listeners ?? EntryListeners.create();
    const http = listeners.open(httpPort, 'http');
    // A client that is refused tries the host's next address, but not one that gets a wrong certificate.
    return settings.isKeyless ? [http] : [http, listeners.open(httpsPort, 'https')];
  }

  async #load(table: RouteTable, namespace: string): Promise<void> {
    const { clock, directory, logger, pool, portOverride, tasks } = this.#components;
    const haproxy = await this.#find();
    const sockets = this.#listen(table);
    await portOverride.handBack(table.settings.listeners);
    const config = await haproxy.render(this.quarantine.apply(table), tasks);
    try {
      if (!(await this.#updateInPlace(haproxy, config, sockets)))
        await this.#reload(haproxy, config, sockets, namespace);
    } catch (error) {
      // The program may have been upgraded or removed.
      this.#haproxy = undefined;
      const hosts = await this.quarantine.isolate(table, (part) => haproxy.check(part));
      if (hosts.length === 0) throw error;
      logger.warn(
        { hosts },
        'HAProxy refuses routes or certificates of these hosts; see "swarmctl why HOST"',
      );
      return this.#load(table, namespace);
    }
    await portOverride.divert(table.settings.listeners);
    // A route counts as loaded only once the previous worker accepts no connections, unless that hangs.
    await endsWithin(clock, RETIRE_TIMEOUT_MS, pool.retireOld());
    this.#follow(table, config.hosts, haproxy.environment.version);
    await saveTable(this.#components, directory, table);
  }

  async #updateInPlace(
    haproxy: Haproxy,
    config: ProxyConfig,
    sockets: readonly HostListener[],
  ): Promise<boolean> {
    const worker = this.#components.pool.current;
    if (!worker || worker.needsReload || worker.record.reloadKey !== config.reloadKey) return false;
    if (sockets.some(({ inode }, index) => inode !== worker.record.listeners[index]?.inode))
      return false;
    return worker.loadCertificates(config.hosts, haproxy.environment.directory);
  }

  async #reload(
    haproxy: Haproxy,
    config: ProxyConfig,
    sockets: readonly HostListener[],
    namespace: string,
  ): Promise<void> {
    const { clock, log, pool } = this.#components;
    const record = {
      reloadKey: config.reloadKey,
      namespace: statSync(namespace).ino,
      listeners: sockets.map(({ port, inode }) => ({ port, inode })),
      certificates: certificateDigests(config.hosts),
    };
    // The log stands in for a missing HTTPS listener, so that it keeps its own number.
    const fds = [...[0, 1].map((index) => sockets[index]?.fd ?? log.open()), log.open()];
    await pool.add(record, (id) => haproxy.launch(config, id, namespace, fds));
    this.#reloadedAt = clock.monotonic();
  }

  #follow(table: RouteTable, hosts: readonly CompiledHost[], version: HaproxyVersion): void {
    const backends = hosts.flatMap((host) => host.backends);
    this.#components.tasks.retain(backends);
    this.#components.pool.follow(backends, version);
    if (backends.some(({ source }) => source.holdsRequests)) this.#components.held.start();
    else this.#components.held.stop();
    const routeNames = new Map(
      backends.flatMap((backend) => countingNames(backend).map((name) => [name, backend.route])),
    );
    this.loaded = { table, hosts, backends, routeNames, errors: this.#errorsOf(table, hosts) };
  }

  #errorsOf(table: RouteTable, hosts: readonly CompiledHost[]): Map<string, string> {
    const errors = new Map<string, string>();
    for (const { host, backends, certificateError } of hosts) {
      for (const { route, source, error } of backends) {
        const invalid = error || (source.route?.tls === 'off' ? '' : certificateError);
        const cause = this.quarantine.errorOf(table.hosts.get(host), route) ?? invalid;
        if (cause) errors.set(route, cause);
      }
    }
    return errors;
  }
}

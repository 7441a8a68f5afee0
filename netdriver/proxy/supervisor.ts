import { statSync } from 'node:fs';
import { untilNextTick } from '../../common/async/clock.ts';
import { endsWithin } from '../../common/async/deadline.ts';
import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import { TriggerLoop } from '../../common/async/trigger-loop.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { formatRoute } from '../../common/edge/routes/format.ts';
import { wildcardOf } from '../../common/edge/routes/route.ts';
import type { Logger } from '../../common/log/logger.ts';
import type {
  EntryListeners,
  FailingRoute,
  HostRoute,
  RefusedRoute,
} from '../../proto/gen/swarm/routes.ts';
import type { CheckedService, TrafficSample } from '../../proto/gen/swarm/samples.ts';
import { Coalescer } from '../base/coalescer.ts';
import type { PortOverride } from '../bridge/port-override.ts';
import { FILES, parseAccessLog } from './config/index.ts';
import type { ProxyDirectory } from './directory.ts';
import { KnownTasks } from './known-tasks.ts';
import { HostListeners } from './listeners.ts';
import { Loader } from './loader.ts';
import { LogFile } from './log-file.ts';
import { judgeNewLines } from './responses/log-follower.ts';
import { ResponseWatch } from './responses/watch.ts';
import { loadTable } from './saved-state.ts';
import { HeldSignal } from './traffic/held-signal.ts';
import { LeaderlessHolds } from './traffic/leaderless-holds.ts';
import { TrafficSampler } from './traffic/sampler.ts';
import { Tally } from './traffic/tally.ts';
import type {
  AccessLogEntry,
  AccessLogQuery,
  ProxyStatus,
  RoutedTasks,
  RouteStats,
  RouteTable,
  WakeSignals,
} from './types.ts';
import { UpgradeWatch } from './upgrade-watch.ts';
import { WorkerPool } from './worker-pool.ts';

/** Workers are not children of the daemon, so it polls for their exit. */
const POLL_MS = 250;
const COLLECT_MS = 2_000;
const COLLECT_IN_DEPLOY_MS = 250;
const RETRY_MS = 1_000;
const SAMPLE_TIMEOUT_MS = 2_000;
const DRAIN_TIMEOUT_MS = 5_000;
/** Routes may arrive before the ingress network does. */
const INGRESS_GRACE_MS = 15_000;
/** The monotonic clock starts with the daemon. */
const STARTUP_MS = 30_000;
const GOSSIP_TIMEOUT_MS = 4_000;

export interface SupervisorComponents extends Pacing {
  readonly logger: Logger;
  readonly routedTasks: RoutedTasks;
  readonly portOverride: PortOverride;
  readonly wakes: WakeSignals;
  /** Where to look for HAProxy. Default: PATH, then the sbin directories. */
  readonly searchPath?: string;
}

/** Keeps HAProxy running with the assigned routes. See docs/internals/entry-proxy.md. */
export class Supervisor {
  error: string | undefined;
  readonly holds: LeaderlessHolds;
  readonly #components: SupervisorComponents;
  readonly #directory: ProxyDirectory;
  readonly #pool: WorkerPool;
  readonly #listeners: HostListeners;
  readonly #log: LogFile;
  readonly #loader: Loader;
  readonly #sampler: TrafficSampler;
  readonly #held: HeldSignal;
  readonly #responses: ResponseWatch;
  readonly #upgrades: UpgradeWatch;
  readonly #judging = new Coalescer(() => {
    this.#responses.follow(this.#loader.loaded?.backends ?? []);
    return judgeNewLines(this.#components, this.#log, this.#responses);
  });
  readonly #reconciling: TriggerLoop;
  /** Separate, so that a hung worker does not delay a restart. */
  readonly #collecting: TriggerLoop;
  #table: RouteTable | undefined;
  #onLoaded: (() => void) | undefined;
  #applied: RouteTable | undefined;
  #isShuttingDown = false;
  #ingressSeenAt: number;
  #firstLoadAt: number | undefined;
  #unsubscribe = (): void => {};

  constructor(
    components: SupervisorComponents,
    directory: ProxyDirectory,
    { onHeld, onFailingRoutes }: Record<'onHeld' | 'onFailingRoutes', () => void>,
  ) {
    const { clock, logger, routedTasks } = components;
    const shared = {
      ...components,
      directory,
      tasks: new KnownTasks(routedTasks),
      tally: new Tally(),
    };
    this.#components = components;
    this.#directory = directory;
    this.#ingressSeenAt = clock.monotonic();
    this.#upgrades = new UpgradeWatch(clock);
    this.#pool = new WorkerPool(shared);
    this.#listeners = new HostListeners(clock);
    this.#log = new LogFile(clock, directory.path('log/access'));
    this.#sampler = new TrafficSampler({ ...shared, pool: this.#pool });
    this.holds = new LeaderlessHolds(
      {
        ...components,
        backends: () => this.#loader.loaded?.backends ?? [],
        takeTraffic: () => this.takeTraffic(),
      },
      `${directory.config}/${FILES.unwakeable}`,
    );
    const noteHeld = (): void => {
      this.holds.noteHeld();
      onHeld();
    };
    this.#held = new HeldSignal(
      { clock, logger, onHeld: noteHeld },
      `${directory.config}/${FILES.held}`,
    );
    this.#responses = new ResponseWatch({
      ...shared,
      onFailingRoutes,
      onReadmitted: (ids) => this.#refresh(ids),
    });
    this.#loader = new Loader({
      ...shared,
      pool: this.#pool,
      listeners: this.#listeners,
      log: this.#log,
      held: this.#held,
    });
    this.#reconciling = new TriggerLoop(components, {
      act: () => this.#reconcile(),
      retryMs: RETRY_MS,
      onFailure: (error) => this.#report(error),
    });
    this.#collecting = new TriggerLoop(components, {
      act: () => this.#collect(),
      retryMs: COLLECT_MS,
      onFailure: (error) =>
        logger.warn(
          { error: errorMessage(error) },
          'cannot read the access log or remove old HAProxy processes',
        ),
    });
  }

  /** Adopts the workers and the route table of the previous run. */
  async start(): Promise<void> {
    await this.#pool.adopt((pid, record) => {
      this.#log.adopt(pid);
      this.#listeners.adopt(pid, record);
    });
    this.#log.open();
    this.#unsubscribe = this.#components.routedTasks.onChange((ids) => this.#refresh(ids));
    try {
      this.#table = await loadTable(this.#components, this.#directory);
      if (this.#table) await this.#loader.adopt(this.#table);
    } catch (error) {
      this.#report(error);
    }
    await this.#reconciling.start();
    await this.#collecting.start();
    await this.holds.start();
  }

  /** Closes the ports, and waits briefly for active requests. Call `stop` afterwards. */
  async drain(): Promise<void> {
    await this.#stopLoops();
    await this.#components.portOverride.handBack(undefined);
    await this.#pool.drain(DRAIN_TIMEOUT_MS);
  }

  /** The workers keep running. */
  async stop(): Promise<void> {
    await this.#stopLoops();
    this.#unsubscribe();
    await Promise.all(this.#pool.all.map((worker) => worker.servers.stop()));
    this.#log.close();
    this.#held.stop();
  }

  setRoutes(table: RouteTable, onLoaded?: () => void): void {
    this.#onLoaded = onLoaded;
    this.#table = this.#isShuttingDown ? { ...table, unhealthy: 'shutting-down' } : table;
    this.#responses.assign(table);
    if (this.#responses.isDeploying) this.#collecting.fire();
    this.#reconciling.fire();
  }

  failHealthChecks(): void {
    this.#isShuttingDown = true;
    if (this.#table) this.setRoutes(this.#table, this.#onLoaded);
  }

  refusedRoutes(): RefusedRoute[] {
    return Array.from(this.#loader.loaded?.errors ?? [], ([name, error]) => ({ name, error }));
  }

  failingRoutes(): FailingRoute[] {
    return this.#responses.failingRoutes();
  }

  listeners(): EntryListeners | undefined {
    return this.#loader.loaded?.table.settings.listeners;
  }

  status(): ProxyStatus {
    return { isUp: this.#pool.current?.pid !== undefined, reloads: this.#pool.reloads };
  }

  async stats(): Promise<RouteStats[]> {
    const { loaded } = this.#loader;
    if (!loaded || !this.#pool.current) return [];
    await endsWithin(this.#components.clock, SAMPLE_TIMEOUT_MS, this.#pool.sample());
    const slices = new TimeSlices(this.#components, 'sum the counters of routes');
    const stats: RouteStats[] = [];
    for (const { backends, certificate } of loaded.hosts) {
      for (const backend of backends) {
        const { route, source } = backend;
        stats.push({
          route,
          spec: source.route ? formatRoute(source.route) : '',
          serviceId: source.serviceId,
          serviceName: source.serviceName,
          error: loaded.errors.get(route) ?? '',
          certificateSerial: certificate?.serial ?? '',
          ...this.#pool.countersOf(backend),
        });
      }
      if (slices.isUsedUp) await slices.next();
    }
    return stats;
  }

  async takeTraffic(): Promise<TrafficSample[] | undefined> {
    const { loaded } = this.#loader;
    return loaded && this.#sampler.take(loaded.backends);
  }

  async takeChecked(): Promise<CheckedService[]> {
    await this.#judging.run();
    return this.#responses.takeChecked();
  }

  logs(query: AccessLogQuery, signal: AbortSignal): AsyncIterable<AccessLogEntry> {
    const routes = query.routes && new Set(query.routes);
    const hosts = new Set(query.hosts);
    const isWanted = ({ Route, Host }: AccessLogEntry): boolean => {
      if (!routes || routes.has(Route)) return true;
      return Route === '' && hosts.has(this.#table?.hosts.has(Host) ? Host : wildcardOf(Host));
    };
    const parse = (line: string): AccessLogEntry | undefined => {
      const entry = parseAccessLog(line, (name) => this.#loader.loaded?.routeNames.get(name));
      return entry && isWanted(entry) ? entry : undefined;
    };
    return this.#log.read({ ...query, parse }, signal);
  }

  #refresh(serviceIds?: ReadonlySet<string>): void {
    for (const worker of this.#pool.all) worker.servers.refresh(serviceIds);
  }

  async #reconcile(): Promise<void> {
    this.#reconciling.fireIn(untilNextTick(this.#components.clock, POLL_MS));
    const namespace = this.#namespace();
    await this.#removeUnusable(namespace);
    const [table, onLoaded, worker] = [this.#table, this.#onLoaded, this.#pool.current];
    if (!table || !namespace || this.#loader.isPausing) return;
    if (!worker && this.#awaitsGossip(table)) return;
    if (table !== this.#applied || !worker || worker.needsReload) {
      this.#applied = undefined;
      await this.#loader.load(table, namespace);
      this.#applied = table;
    } else if (this.#upgrades.isReloadDue(worker)) {
      await this.#loader.upgrade(namespace);
    }
    onLoaded?.();
    this.error = undefined;
  }

  /** After a reboot, open ports would answer 503 and pass health checks until the node knows the tasks. */
  #awaitsGossip({ hosts }: RouteTable): boolean {
    const { clock, routedTasks } = this.#components;
    const now = clock.monotonic();
    this.#firstLoadAt ??= now;
    if (this.#firstLoadAt > STARTUP_MS || now - this.#firstLoadAt > GOSSIP_TIMEOUT_MS) return false;
    const needsTask = ({ route, holdsRequests, serviceId }: HostRoute) =>
      !route?.redirect && !holdsRequests && routedTasks.of(serviceId).length === 0;
    return [...hosts.values()].some(({ routes }) => routes.some(needsTask));
  }

  #namespace(): string | undefined {
    const { clock, routedTasks } = this.#components;
    const namespace = routedTasks.namespace();
    if (namespace) this.#ingressSeenAt = clock.monotonic();
    if (clock.monotonic() - this.#ingressSeenAt > INGRESS_GRACE_MS) {
      this.#report(
        'the node is not attached to an ingress network; check "swarmctl network ls" and "swarmctl network doctor"',
      );
    }
    return namespace;
  }

  /** A worker in a previous `ingress_sbox` reaches no task. */
  async #removeUnusable(namespace: string | undefined): Promise<void> {
    const { current } = this.#pool;
    if (current && !current.pid) {
      this.#components.logger.warn('HAProxy has exited; restarting it');
      await this.#pool.remove(current);
    }
    const inode = namespace && statSync(namespace, { throwIfNoEntry: false })?.ino;
    for (const worker of inode ? this.#pool.all : []) {
      if (worker.record.namespace !== inode) await this.#pool.remove(worker);
    }
  }

  async #collect(): Promise<void> {
    this.#log.trim();
    await Promise.all([this.#judging.run(), this.#pool.collect()]);
    const periodMs = this.#responses.isDeploying ? COLLECT_IN_DEPLOY_MS : COLLECT_MS;
    this.#collecting.fireIn(untilNextTick(this.#components.clock, periodMs));
  }

  async #stopLoops(): Promise<void> {
    await Promise.all([this.#reconciling.stop(), this.#collecting.stop(), this.holds.stop()]);
    this.#listeners.closeExcept([]);
  }

  #report(cause: unknown): void {
    const error = errorMessage(cause);
    if (error !== this.error) this.#components.logger.error({ error }, 'cannot serve routes');
    this.error = error;
  }
}

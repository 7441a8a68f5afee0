import { type Random, randomInt } from '../../../common/base/random.ts';
import type { HostRoute } from '../../../proto/gen/swarm/routes.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { NO_SOURCES } from '../../../worker/agent/samples/sources.ts';
import type { Container } from '../../../worker/engine/types.ts';
import { idleNetdriver } from '../../support/idle-netdriver.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import type { SimWorker } from '../cluster/sim-worker.ts';
import { type App, behaviorOf, CPU_SECONDS_PER_REQUEST, LATENCY_MS } from './apps.ts';
import { EntryProxy } from './entry-proxy.ts';

const TICK_MS = 200;
const CRASH_EVERY_TICKS = 10;
const NOISE = 0.3;
const BACKGROUND_ERRORS = 0.002;
const ERRORS_OF_FAILING = 0.5;
const SLOWDOWN = 8;

/** Clients, proxies and the containers' work. Gossip is instant, and partitions spare requests. */
export class Traffic {
  readonly #cluster: SimCluster;
  readonly #random: Random;
  readonly #proxies = new Map<SimWorker, EntryProxy>();
  readonly #blackoutEnds = new Map<SimWorker, number>();
  /** By task ID, since container IDs repeat between hosts. */
  readonly #cpuSeconds = new Map<string, number>();
  /** From the ID of each task that is to run to its service's. */
  readonly #wanted = new Map<string, string>();
  /** Per tick, the offered rate, or 0 if it reached no task. */
  readonly #served: ReadonlyMap<App, { readonly at: number; readonly rps: number }[]>;
  /** Called for requests that find no task and are not held. */
  onUnserved: (app: App) => void = () => {};

  constructor(cluster: SimCluster, apps: readonly App[]) {
    this.#cluster = cluster;
    this.#random = cluster.world.random();
    this.#served = new Map(apps.map((app) => [app, []]));
    for (const worker of cluster.workers) this.#attach(worker);
    cluster.storeOracle.onCommit((_, changes) => {
      for (const change of changes) {
        if (change.kind !== 'task') continue;
        const { id, serviceId, desiredState } = change.object;
        if (desiredState === TaskState.RUNNING) this.#wanted.set(id, serviceId);
        else this.#wanted.delete(id);
      }
    });
    this.#tick(0);
  }

  servedRates(app: App, from: number, to: number): number[] {
    return this.#served
      .get(app)!
      .filter(({ at }) => at >= from && at <= to)
      .map(({ rps }) => rps);
  }

  /** The node's proxy and cgroups cannot be read for a while. */
  blackOut(worker: SimWorker, ms: number): void {
    const { world } = this.#cluster;
    this.#blackoutEnds.set(worker, world.time + ms);
    world.log(worker.name, 'blackout', `${ms} ms`);
  }

  get hasBlackout(): boolean {
    return this.#cluster.workers.some((worker) => this.#isBlackedOut(worker));
  }

  #isBlackedOut(worker: SimWorker): boolean {
    return this.#cluster.world.time < (this.#blackoutEnds.get(worker) ?? 0);
  }

  #cpuSecondsOf({ engine }: SimWorker, containerId: string): number | undefined {
    const container = engine.runningContainers().find(({ id }) => id === containerId);
    return container && (this.#cpuSeconds.get(container.taskId ?? '') ?? 0);
  }

  #attach(worker: SimWorker): void {
    const proxy = new EntryProxy();
    this.#proxies.set(worker, proxy);
    worker.dataPlane = {
      netdriver: {
        ...idleNetdriver,
        proxy: {
          ...idleNetdriver.proxy,
          setRoutes: (table) => {
            proxy.table = table;
          },
        },
      },
      sampleSources: {
        ...NO_SOURCES,
        traffic: async () => {
          const samples = proxy.take(this.#cluster.world.time);
          return this.#isBlackedOut(worker) ? undefined : samples;
        },
        onHeld: (listener) => {
          const { process } = worker;
          return proxy.onHeld.add(() => process?.deliver(listener));
        },
        cpuSeconds: (id) =>
          this.#isBlackedOut(worker) ? undefined : this.#cpuSecondsOf(worker, id),
        hasDirectTraffic: () => false,
      },
    };
  }

  #tick(count: number): void {
    const { world, network, workers } = this.#cluster;
    for (const [{ name, engine }, proxy] of this.#proxies) {
      if (!network.isOn(name)) proxy.powerOff();
      if (count % CRASH_EVERY_TICKS === 0)
        engine.exitWhere((one) => behaviorIn(one) === 'crashing', 1);
    }
    const containers = workers.flatMap(({ engine }) => engine.runningContainers());
    for (const [app, history] of this.#served) {
      const entries = [...this.#proxies.values()].filter((proxy) => proxy.routeOf(app.name));
      const mean = (app.rps * TICK_MS) / 1000 / entries.length;
      const served = entries.filter((proxy) => this.#send(app, proxy, mean, containers));
      history.push({ at: world.time, rps: (app.rps * served.length) / (entries.length || 1) });
    }
    world.schedule(TICK_MS, () => this.#tick(count + 1));
  }

  /** False if there is no task to send to. */
  #send(app: App, proxy: EntryProxy, mean: number, containers: readonly Container[]): boolean {
    const random = this.#random;
    const route = proxy.routeOf(app.name)!;
    const { serviceId } = route;
    const backends = containers.filter(
      ({ taskId }) => this.#wanted.get(taskId ?? '') === serviceId,
    );
    const held = proxy.held.get(serviceId) ?? 0;
    const requests =
      held + Math.floor(mean * (1 + NOISE * (2 * random.float() - 1)) + random.float());
    if (backends.length > 0) {
      proxy.held.delete(serviceId);
      this.#serve(proxy, route, backends, requests);
    } else if (requests > 0 && route.holdsRequests) {
      proxy.held.set(serviceId, requests);
      if (held === 0) proxy.onHeld.emit();
    } else if (requests > 0) {
      this.onUnserved(app);
      for (let i = 0; i < requests; i++)
        proxy.count(serviceId, undefined, { ms: 0, isError: true });
    }
    return backends.length > 0;
  }

  #serve(
    proxy: EntryProxy,
    { serviceId, split }: HostRoute,
    backends: readonly Container[],
    requests: number,
  ): void {
    const random = this.#random;
    const named = backends.filter(({ canary }) => split && canary?.id === split.canaryId);
    const unmarked = backends.filter(({ canary }) => !canary);
    const [stable, canary] = split?.isPromoted ? [[...unmarked, ...named], []] : [unmarked, named];
    for (let i = 0; i < requests; i++) {
      const preferred = random.float() * 100 < (split?.share ?? 0) ? canary : stable;
      const pool = [preferred, stable, canary].find(({ length }) => length > 0) ?? backends;
      const container = pool[randomInt(random, 0, pool.length - 1)]!;
      proxy.count(
        serviceId,
        pool === canary ? split?.canaryId : undefined,
        this.#respond(container),
      );
    }
  }

  #respond(container: Container) {
    const id = container.taskId ?? '';
    const behavior = behaviorIn(container);
    this.#cpuSeconds.set(id, (this.#cpuSeconds.get(id) ?? 0) + CPU_SECONDS_PER_REQUEST);
    return {
      ms: LATENCY_MS * (0.5 + this.#random.float()) * (behavior === 'slow' ? SLOWDOWN : 1),
      isError:
        this.#random.float() < (behavior === 'failing' ? ERRORS_OF_FAILING : BACKGROUND_ERRORS),
    };
  }
}

function behaviorIn({ config }: Container) {
  return behaviorOf(config.Image ?? '');
}

import { Registry } from 'prom-client';
import type { NodeUsage } from '../../common/api/health/usage.ts';
import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import type { ManagerApi } from '../../manager/index.ts';
import type { EntryProxy } from '../../netdriver/index.ts';
import { TaskState } from '../../proto/gen/swarm/types.ts';
import type { EngineEvent } from '../../worker/index.ts';
import { ClusterMetrics } from './cluster-metrics.ts';
import type { LoopPeriod } from './event-loop-watch.ts';
import { createInstruments, type Instruments } from './instruments.ts';
import type { LoopReading } from './loop-probe.ts';
import { Samples } from './samples.ts';

const HELP = {
  swarm_proxy_up: '1 if the proxy of this entry node is running, otherwise 0.',
  swarm_proxy_reloads_total: 'Reloads and restarts of the proxy since the daemon started.',
  swarm_route_requests_total: 'Requests for a route on this node.',
  swarm_route_responses_total: 'Responses of a route on this node, by status class.',
  swarm_route_latency_seconds: 'Mean response time of the recent requests for a route, in seconds.',
  swarm_route_backends: 'Ready tasks to which this node sends the requests for a route.',
} as const;

export interface MetricsComponents extends Pacing {
  /** While this node is a manager. */
  readonly manager: () => ManagerApi | undefined;
  readonly proxy?: () => EntryProxy | undefined;
  readonly process: typeof processFacts;
  /** When this node's certificate expires, in milliseconds; undefined outside a swarm. */
  readonly certificateExpiry?: () => number | undefined;
  /** Of this machine and its containers; once there is an engine. */
  readonly usage: () => Promise<NodeUsage> | undefined;
}

/** The numbers of this daemon, in the text format of Prometheus. */
export class Metrics {
  readonly #components: MetricsComponents;
  readonly #registry = new Registry();
  readonly #instruments: Instruments = createInstruments(this.#registry);
  readonly #cluster: ClusterMetrics;
  #longest = { longestMs: 0, workMs: 0, gcMs: 0 };

  constructor(components: MetricsComponents) {
    this.#components = components;
    this.#cluster = new ClusterMetrics(components);
  }

  get contentType(): string {
    return this.#registry.contentType;
  }

  /** Milliseconds from a proposal of this manager until it was applied. */
  proposed(ms: number): void {
    this.#instruments.raft.proposal.observe(ms / 1000);
  }

  /** Of the network of this node; see `Reconciler`. */
  repaired(kind: string): void {
    this.#instruments.network.repairs.inc({ kind });
  }

  logsDropped(driver: string, lines: number): void {
    this.#instruments.logs.dropped.inc({ driver }, lines);
  }

  engineEvent({ action, attributes, type }: EngineEvent): void {
    if (type !== 'image' || action !== 'gc') return;
    const { reclaimed, removed } = this.#instruments.imageGc;
    removed.inc();
    reclaimed.inc(Number(attributes['reclaimed']));
  }

  loopPeriod({ longestMs, workMs, gcMs, cause }: LoopPeriod, { gcPauses }: LoopReading): void {
    const { delay, stretches, gcPause } = this.#instruments.eventLoop;
    delay.observe(longestMs / 1000);
    if (cause) stretches.inc({ cause });
    for (const { kind, ms } of gcPauses) gcPause.observe({ kind }, ms / 1000);
    const before = this.#longest;
    this.#longest = {
      longestMs: Math.max(before.longestMs, longestMs),
      workMs: Math.max(before.workMs, workMs),
      gcMs: Math.max(before.gcMs, gcMs),
    };
  }

  /** All of it, as of now. What is "since the last scrape" begins anew. */
  async scrape(): Promise<string> {
    this.#setEventLoop();
    this.#setProcess();
    this.#setUsage(await this.#components.usage());
    const manager = this.#components.manager();
    this.#setManager(manager);
    await this.#setTasks(manager);
    this.#setCertificate();
    return [
      await this.#registry.metrics(),
      await this.#cluster.scrape(manager),
      await proxyMetrics(this.#components, this.#components.proxy?.()),
    ].join('\n');
  }

  #setCertificate(): void {
    const { certificateExpiry } = this.#instruments;
    const expiry = this.#components.certificateExpiry?.();
    if (expiry === undefined) certificateExpiry.remove();
    else certificateExpiry.set(expiry / 1000);
  }

  #setEventLoop(): void {
    const { longest, work, longestGcPause } = this.#instruments.eventLoop;
    longest.set(this.#longest.longestMs / 1000);
    work.set(this.#longest.workMs / 1000);
    longestGcPause.set(this.#longest.gcMs / 1000);
    this.#longest = { longestMs: 0, workMs: 0, gcMs: 0 };
  }

  #setProcess(): void {
    const { cpu, start, rss, heapUsed, heapTotal, external } = this.#instruments.process;
    const facts = this.#components.process();
    // The kernel counts: what it says takes the place of what was said before.
    cpu.reset();
    cpu.inc(facts.cpuSeconds);
    start.set(facts.startedAt);
    rss.set(facts.rss);
    heapUsed.set(facts.heapUsed);
    heapTotal.set(facts.heapTotal);
    external.set(facts.external);
  }

  /** At one go: of two scrapers each gets all of it. */
  #setUsage(usage: NodeUsage | undefined): void {
    const { node, container } = this.#instruments;
    for (const one of [...Object.values(node), ...Object.values(container)]) one.reset();
    if (!usage) return;
    for (const key of Object.keys(node) as (keyof typeof node)[]) node[key].inc(usage[key]);
    const keys = Object.keys(container) as (keyof typeof container)[];
    for (const one of usage.containers) {
      const { service = '', slot = '', id: task = '' } = one.task ?? {};
      const labels = { container: one.name, service, slot, task };
      for (const key of keys) container[key].inc(labels, one[key]);
    }
  }

  /** A node that is no manager has none of it. */
  #setManager(manager: ManagerApi | undefined): void {
    const { log, raft, store } = this.#instruments;
    const stats = manager?.stats();
    const { isLeader, hasLeader, applyLag } = raft;
    for (const gauge of [...Object.values(log), isLeader, hasLeader, applyLag]) gauge.remove();
    raft.members.reset();
    store.objects.reset();
    if (!manager || !stats) return;
    for (const name of Object.keys(log) as (keyof typeof log)[]) log[name].set(stats[name]);
    applyLag.set(stats.commitIndex - stats.appliedIndex);
    isLeader.set(manager.isLeader ? 1 : 0);
    hasLeader.set(manager.leader() ? 1 : 0);
    const members = manager.members();
    for (const { learner, reachable } of members) {
      raft.members.inc({ role: learner ? 'learner' : 'voter', reachable: String(reachable) });
    }
    for (const [kind, count] of Object.entries(stats.objects)) store.objects.set({ kind }, count);
    // No such kind is stored, but the series is part of a released API.
    store.objects.set({ kind: 'extension' }, 0);
  }

  async #setTasks(manager: ManagerApi | undefined): Promise<void> {
    const { tasks } = this.#instruments.store;
    const counts = await this.#tasksByState(manager);
    tasks.reset();
    for (const [state, count] of counts)
      tasks.set({ state: TaskState[state].toLowerCase() }, count);
  }

  async #tasksByState(manager: ManagerApi | undefined): Promise<Map<TaskState, number>> {
    const slices = new TimeSlices(this.#components, 'metrics: tasks by state');
    const counts = new Map<TaskState, number>();
    for (const { status } of manager?.readLocal((tx) => [...tx.all('task')]) ?? []) {
      const state = status?.state ?? TaskState.NEW;
      counts.set(state, (counts.get(state) ?? 0) + 1);
      if (slices.isUsedUp) await slices.next();
    }
    return counts;
  }
}

/** Only an entry node with routes has samples. */
async function proxyMetrics(pacing: Pacing, proxy: EntryProxy | undefined): Promise<string> {
  const samples = new Samples(HELP);
  const status = proxy?.status();
  if (!proxy || !status) return samples.format();
  samples.add('swarm_proxy_up', {}, status.isUp ? 1 : 0);
  samples.add('swarm_proxy_reloads_total', {}, status.reloads);
  const routes = await proxy.stats();
  const slices = new TimeSlices(pacing, 'metrics: routes');
  for (const { route, serviceName, requests, responses, latencyMs, backends } of routes) {
    const labels = { route, service: serviceName };
    samples.add('swarm_route_requests_total', labels, requests);
    for (const [code, count] of Object.entries(responses))
      samples.add('swarm_route_responses_total', { ...labels, code }, count);
    samples.add('swarm_route_latency_seconds', labels, latencyMs / 1_000);
    samples.add('swarm_route_backends', labels, backends);
    if (slices.isUsedUp) await slices.next();
  }
  return samples.format();
}

/** What this process knows of itself. `startedAt` is in Unix seconds. */
export function processFacts() {
  const { user, system } = process.cpuUsage();
  const { rss, heapUsed, heapTotal, external } = process.memoryUsage();
  const startedAt = Math.round(performance.timeOrigin) / 1000;
  return { cpuSeconds: (user + system) / 1e6, startedAt, rss, heapUsed, heapTotal, external };
}

import type { Steps } from '../../../common/async/time-slices.ts';
import { SAMPLE_PERIOD_MS } from '../../../common/workloads/samples/period.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { SampleReport } from '../../../proto/gen/swarm/samples.ts';
import {
  type Attempt,
  CLUSTER,
  type Controller,
  type Key,
  keysFor,
} from '../../controller/controller.ts';
import { isSleeping } from '../../model/services/autoscale.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';
import type { SampleComponents } from '../samples/sample-feed.ts';
import { TrafficCoverage } from './coverage.ts';
import { ServiceScaler } from './service-scaler.ts';
import { applyScale, type ScaleWrite } from './write.ts';

const WAKE_UP = { replicas: 1, reason: 'woken by a request', demands: [] };

/** The cluster's key evaluates all awake services once per sample period. A service's key wakes it. */
export class Autoscaler implements Controller {
  readonly name = 'autoscaler';
  readonly #components: SampleComponents;
  /** By service ID. */
  readonly #scalers = new Map<string, ServiceScaler>();
  /** By entry node: the services in its latest report. */
  readonly #reported = new Map<string, ReadonlySet<ServiceScaler>>();
  readonly #coverage = new TrafficCoverage();
  /** A node or a stack has changed since the last evaluation. */
  #isStale = false;
  #evaluatedAt = -Infinity;

  constructor(components: SampleComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    for (const id of this.#scalers.keys()) this.#forget(id);
    for (const service of tx.all('service'))
      if (isAutoscaled(service)) this.#scalers.set(service.id, new ServiceScaler());
    return this.#scalers.size > 0 ? [CLUSTER] : [];
  }

  keysOf(change: StoreChange): Key[] {
    if (change.kind === 'node' && change.type === 'remove') this.#reported.delete(change.object.id);
    if (change.kind === 'node' || change.kind === 'stack') this.#isStale = true;
    if (change.kind === 'task') this.#scalers.get(change.object.serviceId)?.invalidate();
    if (change.kind !== 'service') return [];
    const { object: service } = change;
    if (change.type === 'remove' || !isAutoscaled(service)) {
      this.#forget(service.id);
      return [];
    }
    const scaler = this.#scalers.get(service.id);
    scaler?.invalidate();
    if (!scaler) this.#scalers.set(service.id, new ServiceScaler());
    else if (change.type === 'update' && startsOver(change.old, service)) scaler.reset();
    if (!isSleeping(service)) return [CLUSTER];
    this.#components.samples.demands.delete(service.id);
    // A request may have come while the sleep was being committed.
    return keysFor('service', [service]);
  }

  watch(enqueue: Attempt['enqueue']): () => void {
    return this.#components.samples.reports.add((nodeId, report) => {
      if (this.#scalers.size > 0) enqueue(keysFor('service', this.#ingest(nodeId, report)));
    });
  }

  async reconcile({ kind, id }: Key, attempt: Attempt): Promise<void> {
    const { store, clock } = this.#components;
    if (kind === 'service') return this.#wake(id);
    const dueInMs = this.#evaluatedAt + SAMPLE_PERIOD_MS - clock.monotonic();
    if (dueInMs > 0) return attempt.wakeIn(dueInMs);
    this.#evaluatedAt = clock.monotonic();
    const writes = await attempt.slices.run(this.#evaluate(attempt));
    if (writes.length > 0)
      await store.batch(writes, (tx, write) => applyScale(tx, write, clock.now()));
  }

  /** Returns the sleeping services that have requests. */
  #ingest(nodeId: string, report: SampleReport): Service[] {
    const { store, clock } = this.#components;
    const now = clock.monotonic();
    this.#coverage.add(nodeId, report, now);
    for (const sample of report.tasks)
      this.#scalers.get(sample.serviceId)?.load.addTask(sample, now);
    const reported = new Set<ServiceScaler>();
    const requested: Service[] = [];
    for (const sample of report.traffic) {
      const scaler = this.#scalers.get(sample.serviceId);
      if (!scaler) continue;
      reported.add(scaler);
      scaler.load.addTraffic(nodeId, sample, report.durationMs, now);
      const service = store.view((tx) => tx.get('service', sample.serviceId));
      if (service && isSleeping(service) && scaler.load.hasRequests) requested.push(service);
    }
    if (!report.coversTraffic) return requested;
    for (const scaler of this.#reported.get(nodeId) ?? [])
      if (!reported.has(scaler)) scaler.load.clearTraffic(nodeId);
    this.#reported.set(nodeId, reported);
    return requested;
  }

  *#evaluate({ wakeIn }: Attempt): Steps<ScaleWrite[]> {
    const { store, samples } = this.#components;
    const tx = store.view((committed) => committed);
    const now = this.#evaluatedAt;
    const coversTraffic = this.#coverage.check(tx, now);
    if (this.#isStale) for (const scaler of this.#scalers.values()) scaler.invalidate();
    this.#isStale = false;
    const writes: ScaleWrite[] = [];
    for (const [id, scaler] of this.#scalers) {
      const service = tx.get('service', id);
      if (!service || isSleeping(service)) continue;
      wakeIn(SAMPLE_PERIOD_MS);
      const write = scaler.evaluate(tx, service, coversTraffic, now);
      if (write) writes.push(write);
      samples.demands.set(id, scaler.demands);
      yield;
    }
    return writes;
  }

  async #wake(id: string): Promise<void> {
    const { store, clock } = this.#components;
    if (!this.#scalers.get(id)?.load.hasRequests) return;
    await store.update((tx) => {
      const service = tx.get('service', id);
      if (service && isSleeping(service)) applyScale(tx, { service, wanted: WAKE_UP }, clock.now());
    });
  }

  #forget(id: string): void {
    this.#scalers.delete(id);
    this.#components.samples.demands.delete(id);
  }
}

function isAutoscaled({ spec, stopped }: Service): boolean {
  return spec?.autoscale !== undefined && !stopped;
}

function startsOver(old: Service, service: Service): boolean {
  return (
    old.meta?.specVersion?.index !== service.meta?.specVersion?.index ||
    isSleeping(old) !== isSleeping(service)
  );
}

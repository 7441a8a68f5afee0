import { CanaryStatus, CanaryStatus_Phase as Phase } from '../../../proto/gen/swarm/canary.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { SampleReport } from '../../../proto/gen/swarm/samples.ts';
import { type Attempt, type Controller, type Key, keysFor } from '../../controller/controller.ts';
import { isSameMessage } from '../../model/same-message.ts';
import { activeCanary, canaryReplicas } from '../../model/services/canary.ts';
import { endedByItself, hasEnded, isRunnable } from '../../model/tasks/tasks.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';
import { advanced, type ServiceEvent } from '../releases/apply.ts';
import type { SampleComponents } from '../samples/sample-feed.ts';
import { CanaryMonitor, type Decision } from './monitor.ts';
import { failed, passed } from './transitions.ts';

const TICK_MS = 1_000;
const SUSPENDED = {
  phase: Phase.STARTING,
  share: 0,
  message: 'suspended while the service runs no tasks',
  isWaiting: false,
};

/** Feeds samples to the active canaries and commits their decisions. The orchestrator runs their tasks. */
export class CanaryController implements Controller {
  readonly name = 'canaries';
  readonly #components: SampleComponents;
  /** By service ID. */
  readonly #monitors = new Map<string, CanaryMonitor>();

  constructor(components: SampleComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    this.#monitors.clear();
    this.#components.samples.comparisons.clear();
    return keysFor('service', [...tx.all('service')].filter(activeCanary));
  }

  keysOf(change: StoreChange): Key[] {
    if (change.kind === 'task' && change.type === 'update') {
      const { object: task, old } = change;
      if (isRunnable(old) && !hasEnded(old) && endedByItself(task))
        this.#monitors.get(task.serviceId)?.noteExit(task);
    }
    if (change.kind !== 'service') return [];
    const { id } = change.object;
    return activeCanary(change.object) || this.#monitors.has(id) ? [{ kind: 'service', id }] : [];
  }

  watch(): () => void {
    return this.#components.samples.reports.add((nodeId, report) => this.#add(nodeId, report));
  }

  async reconcile({ id }: Key, attempt: Attempt): Promise<void> {
    const { store, clock, samples, logger } = this.#components;
    const service = store.view((tx) => tx.get('service', id));
    const canary = service && activeCanary(service);
    if (!canary || canaryReplicas(service) === 0) {
      this.#monitors.delete(id);
      samples.comparisons.delete(id);
      if (canary) await this.#advance(service, canary, SUSPENDED);
      return;
    }
    const decision = store.view((tx) => this.#decide(tx, service, canary));
    const { kind, comparison } = decision;
    samples.comparisons.set(id, comparison);
    attempt.wakeIn(TICK_MS);
    if (decision.kind === 'continue') return this.#advance(service, canary, decision.change);
    const transition = kind === 'pass' ? passed : failed;
    await this.#commit(service, transition(canary, comparison, clock.now()));
    const { share, reason } = comparison;
    logger.info({ serviceId: id, share, verdict: kind, reason }, 'judged a canary step');
  }

  #add(nodeId: string, report: SampleReport): void {
    if (this.#monitors.size === 0) return;
    const now = this.#components.clock.monotonic();
    const traffic = new Map(report.traffic.map((sample) => [sample.serviceId, sample]));
    for (const [id, { measurement }] of this.#monitors)
      measurement.add(nodeId, report, traffic.get(id), now);
  }

  #decide(tx: ReadTx, service: Service, canary: CanaryStatus): Decision {
    const view = { tx, service, canary, now: this.#components.clock.monotonic() };
    const known = this.#monitors.get(service.id);
    const monitor = known?.id === canary.id ? known : new CanaryMonitor(view);
    this.#monitors.set(service.id, monitor);
    return monitor.decide(view);
  }

  async #advance(
    service: Service,
    canary: CanaryStatus,
    change: Partial<CanaryStatus>,
  ): Promise<void> {
    const next = { ...canary, ...change };
    if (isSameMessage(CanaryStatus, canary, next)) return;
    if (next.phase !== canary.phase) next.stepStartedAt = new Date(this.#components.clock.now());
    await this.#commit(service, [{ kind: 'canary', status: next }]);
  }

  /** A request that changed the canary since the decision wins. */
  #commit(base: Service, events: readonly ServiceEvent[]): Promise<void> {
    return this.#components.store.update((tx) => {
      const stored = tx.get('service', base.id);
      if (stored && isSameMessage(CanaryStatus, activeCanary(stored), activeCanary(base)))
        tx.update('service', advanced(tx, stored, this.#components.clock.now(), ...events));
    });
  }
}

import type { Clock, Timer } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import type { Steps } from '../../common/async/time-slices.ts';
import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import { errorMessage } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import type { Random } from '../../common/random.ts';
import { Service } from '../../proto/gen/swarm/objects.ts';
import { isGlobal } from '../model/modes.ts';
import { isDraining } from '../model/nodes.ts';
import { removedReferences } from '../model/references.ts';
import { isRelevantNodeChange, isRelevantTaskChange } from '../model/relevance.ts';
import { copyState } from '../model/volumes/copy-state.ts';
import { isHeld } from '../model/volumes/holds.ts';
import type { Commit, ReadTx, Store, StoreChange } from '../store/types.ts';
import { applyAction } from './apply.ts';
import type { Plan, ServiceView } from './plan.ts';
import { reconcileService, removeService, ServiceMemory } from './reconcile.ts';
import { SlotQuota } from './slot-quota.ts';

export interface OrchestratorComponents extends Pacing {
  readonly store: Store;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

const RETRY_MS = 1_000;
/** A step costs less than a look at the clock. */
const STEPS_PER_CHECK = 64;

/** One service under reconciliation. */
interface ServiceEntry {
  readonly memory: ServiceMemory;
  /** Something changed since the last decision. */
  dirty: boolean;
  /** It waits for its turn, or its last decision is on its way into the store. */
  busy: boolean;
  timer: Timer | undefined;
}

/**
 * The leader's loop over services: whatever changes for one is looked at at once, and what has to be
 * done is decided by `reconcileService` on the committed state. A service is decided on again only
 * when the last decision is committed, so that nothing is done twice. There is no event that must
 * not be missed: starting is looking at everything.
 */
export class Orchestrator implements Startable {
  readonly #components: OrchestratorComponents;
  readonly #slices: TimeSlices;
  readonly #entries = new Map<string, ServiceEntry>();
  /** Services to be decided on, first come first served, and nodes whose services are. */
  readonly #due = new Set<string>();
  readonly #dueNodes = new Set<string>();
  /** The ids of the global services, which every change of a node concerns. */
  readonly #globals = new Set<string>();
  readonly #running = new Set<Promise<void>>();
  readonly #ledSince: number;
  readonly #quota: SlotQuota;
  #pumping = false;
  #unsubscribe: () => void = () => undefined;
  #stopped = false;

  constructor(components: OrchestratorComponents) {
    this.#components = components;
    this.#slices = new TimeSlices(components, 'orchestrator');
    this.#quota = new SlotQuota(components);
    this.#ledSince = components.clock.monotonic();
  }

  async start(): Promise<void> {
    const { store } = this.#components;
    this.#unsubscribe = store.subscribe((commit) => this.#onCommit(commit));
    this.#lookAtAll();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#unsubscribe();
    for (const entry of this.#entries.values()) entry.timer?.cancel();
    await Promise.all(this.#running);
  }

  #lookAtAll(): void {
    const { store } = this.#components;
    const services = store.view((tx) => [...tx.all('service')]);
    this.#globals.clear();
    for (const { id } of services.filter(isGlobal)) this.#globals.add(id);
    const ids = store.view((tx) => [
      ...services.map(({ id }) => id),
      ...Array.from(tx.all('task'), ({ serviceId }) => serviceId),
    ]);
    for (const id of new Set(ids)) this.#mark(id);
    this.#wakePump();
  }

  #onCommit(commit: Commit): void {
    if (commit.restored) this.#lookAtAll();
    for (const change of commit.changes) this.#onChange(change);
    this.#wakePump();
  }

  #onChange(change: StoreChange): void {
    switch (change.kind) {
      case 'service':
        if (change.type !== 'remove' && isGlobal(change.object))
          this.#globals.add(change.object.id);
        else this.#globals.delete(change.object.id);
        this.#mark(change.object.id);
        break;
      case 'task':
        if (isRelevantTaskChange(change)) this.#mark(change.object.serviceId);
        break;
      case 'node':
        if (isRelevantNodeChange(change)) this.#dueNodes.add(change.object.id);
        break;
      case 'hold':
        if (change.type === 'create') this.#dueNodes.add(change.object.nodeId);
        break;
      case 'claim': {
        // A task that loses its claim no longer blocks a drain, and must leave a stale copy.
        const { nodeId } = change.object;
        const node = this.#components.store.view((tx) => tx.get('node', nodeId));
        const isLost =
          copyState(change.object) === 'stale' ||
          (change.type === 'update' && change.object.owners.length < change.old.owners.length);
        if (isLost || isDraining(node)) this.#dueNodes.add(nodeId);
        break;
      }
      default:
    }
  }

  /** Services with a task there, and those that may want one. */
  #onNode(nodeId: string): void {
    const ids = this.#components.store.view((tx) => [
      ...tx.find('task', { nodeId }).map(({ serviceId }) => serviceId),
      ...this.#globals,
    ]);
    for (const id of new Set(ids)) this.#mark(id);
  }

  #lookAt(serviceId: string): void {
    this.#mark(serviceId);
    this.#wakePump();
  }

  /** It is decided on when the pump gets to it. */
  #mark(serviceId: string): void {
    // Attachments of standalone containers are nobody's replicas.
    if (serviceId === '' || this.#stopped) return;
    const entry = this.#entries.get(serviceId) ?? newEntry();
    this.#entries.set(serviceId, entry);
    entry.dirty = true;
    if (entry.busy) return;
    entry.busy = true;
    this.#due.add(serviceId);
  }

  #wakePump(): void {
    const isDue = this.#due.size > 0 || this.#dueNodes.size > 0;
    if (isDue && !this.#pumping && !this.#stopped) this.#track(this.#pump());
  }

  /** Decides on what is due, at once, but for no longer at a stretch than others can wait. */
  async #pump(): Promise<void> {
    this.#pumping = true;
    if (this.#slices.isUsedUp) this.#slices.begin();
    while (!this.#stopped && this.#step()) {
      if (this.#slices.isUsedUp) await this.#slices.next();
    }
    this.#pumping = false;
  }

  /** False when nothing is due. */
  #step(): boolean {
    const [nodeId] = this.#dueNodes;
    if (nodeId !== undefined) {
      this.#dueNodes.delete(nodeId);
      this.#onNode(nodeId);
      return true;
    }
    const [serviceId] = this.#due;
    if (serviceId === undefined) return false;
    this.#due.delete(serviceId);
    const entry = this.#entries.get(serviceId);
    if (entry) this.#track(this.#reconcile(serviceId, entry));
    return true;
  }

  async #reconcile(serviceId: string, entry: ServiceEntry): Promise<void> {
    const { store, clock, logger } = this.#components;
    try {
      entry.dirty = false;
      const steps = store.view((tx) => this.#decide(tx, serviceId, entry));
      const plan = steps && (await this.#run(steps));
      if (plan && plan.actions.length > 0) await store.batch(plan.actions, applyAction);
      this.#wakeAt(serviceId, entry, plan?.wakeAt ?? Infinity);
      if (!plan && !entry.dirty) this.#entries.delete(serviceId);
    } catch (error) {
      if (this.#stopped) return;
      logger.warn({ serviceId, err: errorMessage(error) }, 'failed to reconcile service, retrying');
      this.#wakeAt(serviceId, entry, clock.monotonic() + RETRY_MS);
    }
    this.#quota.release(serviceId);
    entry.busy = false;
    if (entry.dirty) this.#lookAt(serviceId);
  }

  /** `stop` waits for what runs. */
  #track(work: Promise<void>): void {
    const run = work.finally(() => this.#running.delete(run));
    this.#running.add(run);
  }

  /** Undefined when nothing is left of the service. */
  #decide(tx: ReadTx, serviceId: string, entry: ServiceEntry): Steps<Plan> | undefined {
    const service = tx.get('service', serviceId);
    const tasks = tx.find('task', { serviceId });
    if (!service && tasks.length === 0) return undefined;
    const view = this.#viewOf(tx, service ?? Service.fromPartial({ id: serviceId }), tasks);
    return service ? reconcileService(view, entry.memory) : removeService(view);
  }

  /** What changes between two slices marks the service dirty, as it does while a plan is written. */
  async #run(steps: Steps<Plan>): Promise<Plan> {
    for (let count = 1; ; count++) {
      const step = steps.next();
      if (step.done) return step.value;
      if (count % STEPS_PER_CHECK !== 0 || !this.#slices.isUsedUp) continue;
      await this.#slices.next();
      if (this.#stopped) throw new Error('the orchestrator was stopped');
    }
  }

  #viewOf(tx: ReadTx, service: Service, tasks: ServiceView['tasks']): ServiceView {
    const { store } = this.#components;
    const [cluster] = tx.all('cluster');
    return {
      service,
      tasks,
      cluster,
      removedReferences: (spec) => store.view((now) => removedReferences(now, spec)),
      isHeld:
        tx.count('hold') + tx.count('claim') > 0
          ? (task) => store.view((now) => isHeld(now, task))
          : undefined,
      claimSlots: (wanted) => this.#quota.claim(service.id, wanted),
      node: (id) => store.view((now) => now.get('node', id)),
      nodes: () => store.view((now) => [...now.all('node')]),
      read: (read) => store.view(read),
      now: this.#components.clock.monotonic(),
      ledSince: this.#ledSince,
      wallTime: this.#components.clock.now(),
      random: this.#components.random,
    };
  }

  #wakeAt(serviceId: string, entry: ServiceEntry, at: number): void {
    const { clock } = this.#components;
    entry.timer?.cancel();
    entry.timer = undefined;
    if (at === Infinity || this.#stopped) return;
    entry.timer = clock.setTimer(Math.max(0, at - clock.monotonic()), () =>
      this.#lookAt(serviceId),
    );
  }
}

function newEntry(): ServiceEntry {
  return { memory: new ServiceMemory(), dirty: false, busy: false, timer: undefined };
}

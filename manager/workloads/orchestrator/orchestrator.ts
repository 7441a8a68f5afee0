import type { Steps } from '../../../common/async/time-slices.ts';
import type { Random } from '../../../common/base/random.ts';
import { Service } from '../../../proto/gen/swarm/objects.ts';
import {
  type Attempt,
  type Controller,
  type ControllerComponents,
  type Key,
  keysFor,
} from '../../controller/controller.ts';
import { isDraining } from '../../model/nodes/nodes.ts';
import { removedReferences } from '../../model/references.ts';
import { isGlobal } from '../../model/specs/modes.ts';
import { isRelevantNodeChange, isRelevantTaskChange } from '../../model/tasks/relevance.ts';
import { serviceIdsOf } from '../../model/tasks/tasks.ts';
import { copyState, isRewound } from '../../model/volumes/copy-state.ts';
import { isHeld } from '../../model/volumes/holds.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';
import { applyAction } from './apply.ts';
import type { Plan, ServiceView } from './plan.ts';
import { reconcileService, removeService, ServiceMemory } from './reconcile.ts';
import { SlotQuota } from './slot-quota.ts';

export interface OrchestratorComponents extends ControllerComponents {
  readonly random: Random;
}

/**
 * Reconciles each service with its tasks. `reconcileService` decides on the committed state, and the
 * next decision waits until the last is committed, so nothing is done twice. A node's key stands for
 * the services that have or may want a task there.
 */
export class Orchestrator implements Controller {
  readonly name = 'orchestrator';
  readonly #components: OrchestratorComponents;
  readonly #memories = new Map<string, ServiceMemory>();
  /** The ids of the global services, which every change of a node concerns. */
  readonly #globals = new Set<string>();
  readonly #ledSince: number;
  readonly #quota: SlotQuota;

  constructor(components: OrchestratorComponents) {
    this.#components = components;
    this.#quota = new SlotQuota(components);
    this.#ledSince = components.clock.monotonic();
  }

  initialKeys(tx: ReadTx): Key[] {
    const services = [...tx.all('service')];
    this.#globals.clear();
    for (const { id } of services.filter(isGlobal)) this.#globals.add(id);
    return keysFor('service', [...services, ...serviceIdsOf(tx.all('task'))]);
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    const { id } = change.object;
    switch (change.kind) {
      case 'service':
        if (change.type !== 'remove' && isGlobal(change.object)) this.#globals.add(id);
        else this.#globals.delete(id);
        return [{ kind: 'service', id }];
      case 'task':
        return isRelevantTaskChange(change)
          ? [{ kind: 'service', id: change.object.serviceId }]
          : [];
      case 'node':
        return isRelevantNodeChange(change) ? [{ kind: 'node', id }] : [];
      case 'hold':
        return change.type === 'create' ? [{ kind: 'node', id: change.object.nodeId }] : [];
      case 'claim': {
        // A task that loses its claim no longer blocks a drain, and must leave a stale or rewound copy.
        const { nodeId } = change.object;
        const isLost =
          copyState(change.object) === 'stale' ||
          isRewound(change.object) ||
          (change.type === 'update' && change.object.owners.length < change.old.owners.length);
        return isLost || isDraining(tx.get('node', nodeId)) ? [{ kind: 'node', id: nodeId }] : [];
      }
      default:
        return [];
    }
  }

  async reconcile({ kind, id }: Key, attempt: Attempt): Promise<void> {
    const { store, clock } = this.#components;
    if (kind === 'node') {
      const tasks = store.view((tx) => tx.find('task', { nodeId: id }));
      return attempt.enqueue(keysFor('service', [...serviceIdsOf(tasks), ...this.#globals]));
    }
    // The attachments of standalone containers are tasks without a service.
    if (id === '') return;
    try {
      const plan = await run(this.#decide(id), attempt);
      if (plan.actions.length > 0) await store.batch(plan.actions, applyAction);
      attempt.wakeIn(plan.wakeAt - clock.monotonic());
    } finally {
      this.#quota.release(id);
    }
  }

  #decide(id: string): Steps<Plan> {
    return this.#components.store.view((tx) => {
      const service = tx.get('service', id);
      const tasks = tx.find('task', { serviceId: id });
      const view = this.#viewOf(tx, service ?? Service.fromPartial({ id }), tasks);
      if (!service) {
        this.#memories.delete(id);
        return removeService(view);
      }
      const memory = this.#memories.get(id) ?? new ServiceMemory();
      this.#memories.set(id, memory);
      return reconcileService(view, memory);
    });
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
}

/** A step costs less than reading the clock. */
const STEPS_PER_CHECK = 64;

/** A change between two slices enqueues the service again, as it does while a plan is written. */
async function run(steps: Steps<Plan>, attempt: Attempt): Promise<Plan> {
  for (let count = 1; ; count++) {
    const step = steps.next();
    if (step.done) return step.value;
    if (count % STEPS_PER_CHECK !== 0 || !attempt.slices.isUsedUp) continue;
    await attempt.slices.next();
    attempt.signal.throwIfAborted();
  }
}

import { isDeepStrictEqual } from 'node:util';
import { containersIn } from '../../../../common/workloads/tasks/containers.ts';
import {
  AssignmentChange_AssignmentAction as Action,
  type Assignment,
  type AssignmentChange,
} from '../../../../proto/gen/swarm/dispatcher.ts';
import {
  Config,
  Secret,
  type Task,
  type VolumeClaim,
} from '../../../../proto/gen/swarm/objects.ts';
import { ResourceType } from '../../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';
import { owningStack } from '../../../model/owners.ts';
import { hasOneReplica } from '../../../model/specs/modes.ts';
import { hasEnded, isRunnable, stateOf } from '../../../model/tasks/tasks.ts';
import type { ReadTx, Store, StoreChange } from '../../../store/types.ts';
import { reserveTaskOf } from './reserve-task.ts';

type DependencyKind = 'secret' | 'config';

type OrderOf = (tx: ReadTx, task: Task) => Task;

interface Dependency {
  readonly kind: DependencyKind;
  readonly id: string;
}

/**
 * What one node has been told to run, and hence what it has to be told next. Secrets and configs go
 * with the first live task that refers to them and are taken back with the last.
 */
export class AssignmentSet {
  readonly #nodeId: string;
  readonly #orderOf: OrderOf;
  readonly #sent = new Map<string, Task>();
  /** `kind/id` of a dependency to the tasks that hold it. */
  readonly #holders = new Map<string, Set<string>>();

  /** `orderOf` may withhold a desired state that the node does not have yet. */
  constructor(nodeId: string, orderOf: OrderOf = (_, task) => task) {
    this.#nodeId = nodeId;
    this.#orderOf = orderOf;
  }

  /** The changes that bring the node to what `tx` says of the tasks `taskIds`. */
  reconcile(tx: ReadTx, taskIds: Iterable<string>): AssignmentChange[] {
    const changes: AssignmentChange[] = [];
    for (const taskId of taskIds) {
      const task = tx.get('task', taskId) ?? reserveTaskOf(tx, taskId);
      if (task && belongsTo(this.#nodeId, task)) this.#assign(tx, task, changes);
      else this.#withdraw(taskId, changes);
    }
    return changes;
  }

  tasks(): Iterable<Task> {
    return this.#sent.values();
  }

  #assign(tx: ReadTx, stored: Task, changes: AssignmentChange[]): void {
    const sent = this.#sent.get(stored.id);
    const order = sent?.desiredState === stored.desiredState ? stored : this.#orderOf(tx, stored);
    const task = withServiceFacts(tx, order, sent);
    if (!hasEnded(task)) this.#hold(tx, task, changes);
    else this.#release(task.id, changes);
    this.#sent.set(task.id, task);
    // The node is where status comes from: it need not hear its own words again.
    if (sent && sameOrder(sent, task)) return;
    changes.push(change(Action.UPDATE, { $case: 'task', task }));
  }

  #withdraw(taskId: string, changes: AssignmentChange[]): void {
    const task = this.#sent.get(taskId);
    if (!task) return;
    this.#sent.delete(taskId);
    changes.push(change(Action.REMOVE, { $case: 'task', task }));
    this.#release(taskId, changes);
  }

  #hold(tx: ReadTx, task: Task, changes: AssignmentChange[]): void {
    for (const { kind, id } of dependenciesOf(task)) {
      const key = `${kind}/${id}`;
      const holders = this.#holders.get(key);
      if (holders) {
        holders.add(task.id);
        continue;
      }
      const item = find(tx, kind, id);
      // Not held, so that a later task of the node that refers to it looks again.
      if (!item) continue;
      this.#holders.set(key, new Set([task.id]));
      changes.push(change(Action.UPDATE, item));
    }
  }

  #release(taskId: string, changes: AssignmentChange[]): void {
    for (const [key, holders] of this.#holders) {
      if (!holders.delete(taskId) || holders.size > 0) continue;
      this.#holders.delete(key);
      const [kind, id] = key.split('/') as [DependencyKind, string];
      changes.push(change(Action.REMOVE, empty(kind, id)));
    }
  }
}

/** They are idempotent, so the stream need not remember which it has sent. */
export function stampChanges(claims: readonly VolumeClaim[]): AssignmentChange[] {
  return claims.flatMap(({ volume: name, stamp: expected, desiredStamp: desired }) =>
    desired ? [change(Action.UPDATE, { $case: 'stamp', stamp: { name, expected, desired } })] : [],
  );
}

/** Tasks are the node's business from ASSIGNED until the manager deletes them. */
export function belongsTo(nodeId: string, task: Task): boolean {
  return task.nodeId === nodeId && stateOf(task) >= TaskState.ASSIGNED;
}

/** Adds the fields that only assignments have. The owner outlasts the service: it decides who may read the log. */
function withServiceFacts(tx: ReadTx, task: Task, sent: Task | undefined): Task {
  const service = tx.get('service', task.serviceId);
  const owner = service ? owningStack('service', service) : sent?.owner;
  const owned = owner ? { ...task, owner } : task;
  // The names that a one-off job resolves are those of the service that it runs beside.
  const isSoleReplica =
    task.networks.length > 0 && !task.oneOff && hasOneReplica(service?.spec) && isRunnable(task);
  return isSoleReplica ? { ...owned, isSoleReplica } : owned;
}

/** The tasks for which `change` alters the result of `withServiceFacts`. */
export function tasksToResend(store: Pick<Store, 'view'>, change: StoreChange): readonly Task[] {
  if (change.kind !== 'service' || change.type !== 'update') return [];
  const isSame =
    owningStack('service', change.old) === owningStack('service', change.object) &&
    hasOneReplica(change.old.spec) === hasOneReplica(change.object.spec);
  if (isSame) return [];
  return store.view((tx) => tx.find('task', { serviceId: change.object.id }));
}

/** The same order to the node: equal in all but what the node itself reports. */
function sameOrder(a: Task, b: Task): boolean {
  if (a === b) return true;
  if (a.desiredState !== b.desiredState) return false;
  if (a.owner !== b.owner || a.isSoleReplica !== b.isSoleReplica) return false;
  const keys = Object.keys(a) as (keyof Task)[];
  return keys.every(
    (key) =>
      key === 'status' || key === 'meta' || a[key] === b[key] || isDeepStrictEqual(a[key], b[key]),
  );
}

function dependenciesOf(task: Task): Dependency[] {
  const found: Dependency[] = [];
  for (const { secrets, configs, privileges } of containersIn(task.spec)) {
    for (const { secretId } of secrets) found.push({ kind: 'secret', id: secretId });
    for (const { configId } of configs) found.push({ kind: 'config', id: configId });
    const source = privileges?.credentialSpec?.source;
    if (source?.$case === 'config') found.push({ kind: 'config', id: source.config });
  }
  for (const { resourceId: id, resourceType } of task.spec?.resourceReferences ?? []) {
    if (resourceType === ResourceType.SECRET) found.push({ kind: 'secret', id });
    if (resourceType === ResourceType.CONFIG) found.push({ kind: 'config', id });
  }
  return found;
}

function find(tx: ReadTx, kind: DependencyKind, id: string): Assignment['item'] {
  if (kind === 'secret') {
    const secret = tx.get('secret', id);
    return secret && { $case: 'secret', secret };
  }
  const config = tx.get('config', id);
  return config && { $case: 'config', config };
}

function empty(kind: DependencyKind, id: string): Assignment['item'] {
  return kind === 'secret'
    ? { $case: 'secret', secret: Secret.fromPartial({ id }) }
    : { $case: 'config', config: Config.fromPartial({ id }) };
}

function change(action: Action, item: Assignment['item']): AssignmentChange {
  return { action, assignment: { item } };
}

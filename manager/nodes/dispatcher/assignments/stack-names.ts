import { createHash } from 'node:crypto';
import { Listeners } from '../../../../common/async/listeners.ts';
import {
  AssignmentChange_AssignmentAction as Action,
  type AssignmentChange,
} from '../../../../proto/gen/swarm/dispatcher.ts';
import type { StackNames } from '../../../../proto/gen/swarm/dns.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import { nameOf } from '../../../model/specs/specs.ts';
import { hasEnded } from '../../../model/tasks/tasks.ts';
import { declaredNames } from '../../../stacks/declared-names.ts';
import { stackOf } from '../../../store/index-keys.ts';
import type { ReadTx, StoreChange } from '../../../store/types.ts';

interface Digested {
  readonly names: StackNames;
  readonly digest: string;
}

/** The declared DNS names of stacks, computed once per change for all sessions. */
export class StackNamesCache {
  readonly #cached = new Map<string, Digested>();
  readonly #listeners = new Listeners<[stack: string | undefined]>();

  get(tx: ReadTx, stack: string): Digested {
    const known = this.#cached.get(stack);
    if (known) return known;
    const names = declaredNames(tx, stack);
    const digest = createHash('sha256').update(JSON.stringify(names)).digest('base64');
    // No later change would evict a removed stack.
    if (names.services.length > 0) this.#cached.set(stack, { names, digest });
    return { names, digest };
  }

  /** `stack` is undefined when a service has changed stacks, which may concern any node. */
  onInvalidated(listener: (stack: string | undefined) => void): () => void {
    return this.#listeners.add(listener);
  }

  note(change: StoreChange): void {
    if (change.kind === 'stack') this.#invalidate(nameOf(change.object.spec));
    if (change.kind !== 'service') return;
    const stack = stackOf('service', change.object);
    const former = change.type === 'update' ? stackOf('service', change.old) : stack;
    this.#invalidate(stack);
    if (former === stack) return;
    this.#invalidate(former);
    this.#listeners.emit(undefined);
  }

  #invalidate(stack: string | undefined): void {
    if (!stack) return;
    this.#cached.delete(stack);
    this.#listeners.emit(stack);
  }
}

/** The stacks whose names one node has been sent: those of its live tasks that have networks. */
export class SentStackNames {
  readonly #cache: StackNamesCache;
  readonly #digests = new Map<string, string>();

  constructor(cache: StackNamesCache) {
    this.#cache = cache;
  }

  has(stack: string): boolean {
    return this.#digests.has(stack);
  }

  /** `tasks` are all of the node's. */
  reconcile(tx: ReadTx, tasks: Iterable<Task>): AssignmentChange[] {
    const wanted = new Set<string>();
    for (const task of tasks) {
      if (task.networks.length === 0 || hasEnded(task)) continue;
      const service = tx.get('service', task.serviceId);
      const stack = service ? stackOf('service', service) : stackOf('task', task);
      if (stack) wanted.add(stack);
    }
    const changes: AssignmentChange[] = [];
    for (const stack of this.#digests.keys()) {
      if (wanted.has(stack)) continue;
      this.#digests.delete(stack);
      changes.push(assignment(Action.REMOVE, { stack, services: [] }));
    }
    for (const stack of wanted) {
      const { names, digest } = this.#cache.get(tx, stack);
      if (this.#digests.get(stack) !== digest) changes.push(assignment(Action.UPDATE, names));
      this.#digests.set(stack, digest);
    }
    return changes;
  }
}

function assignment(action: Action, stackNames: StackNames): AssignmentChange {
  return { action, assignment: { item: { $case: 'stackNames', stackNames } } };
}

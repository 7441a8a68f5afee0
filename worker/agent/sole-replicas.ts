import {
  AssignmentChange_AssignmentAction as Action,
  type AssignmentsMessage,
  AssignmentsMessage_Type as Type,
} from '../../proto/gen/swarm/dispatcher.ts';
import type { Task } from '../../proto/gen/swarm/objects.ts';

/** The IDs of this node's tasks whose services have one replica. */
export class SoleReplicas {
  readonly #ids = new Set<string>();

  /** The stored tasks apply until a manager is reachable. */
  restore(tasks: Iterable<Task>): string[] {
    for (const { id, isSoleReplica } of tasks) if (isSoleReplica) this.#ids.add(id);
    return [...this.#ids];
  }

  /** Returns all of them, or undefined if the message changes none. */
  take({ type, changes }: AssignmentsMessage): string[] | undefined {
    let hasChanged = type === Type.COMPLETE;
    if (hasChanged) this.#ids.clear();
    for (const { action, assignment } of changes) {
      if (assignment?.item?.$case !== 'task') continue;
      const { id, isSoleReplica } = assignment.item.task;
      const { size } = this.#ids;
      if (isSoleReplica && action !== Action.REMOVE) this.#ids.add(id);
      else this.#ids.delete(id);
      hasChanged ||= size !== this.#ids.size;
    }
    return hasChanged ? [...this.#ids] : undefined;
  }
}

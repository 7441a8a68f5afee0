import {
  AssignmentChange_AssignmentAction as Action,
  type AssignmentsMessage,
  AssignmentsMessage_Type as Type,
} from '../../proto/gen/swarm/dispatcher.ts';
import type { StackNames } from '../../proto/gen/swarm/dns.ts';

/** The DNS names of the stacks that have tasks on this node. */
export class AssignedStackNames {
  readonly #stacks = new Map<string, StackNames>();

  /** Returns all of them, or undefined if the message changes none. */
  take({ type, changes }: AssignmentsMessage): StackNames[] | undefined {
    let hasChanged = type === Type.COMPLETE;
    if (hasChanged) this.#stacks.clear();
    for (const { action, assignment } of changes) {
      if (assignment?.item?.$case !== 'stackNames') continue;
      const { stackNames } = assignment.item;
      if (action === Action.REMOVE) this.#stacks.delete(stackNames.stack);
      else this.#stacks.set(stackNames.stack, stackNames);
      hasChanged = true;
    }
    return hasChanged ? [...this.#stacks.values()] : undefined;
  }
}

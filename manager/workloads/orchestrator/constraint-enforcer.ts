import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskReason, TaskState } from '../../../proto/gen/swarm/types.ts';
import {
  type Controller,
  type ControllerComponents,
  type Key,
  keysFor,
} from '../../controller/controller.ts';
import { siblingsOf } from '../../model/services/slots.ts';
import { changedStatus } from '../../model/task-status.ts';
import { isRelevantNodeChange } from '../../model/tasks/relevance.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';
import { MISPLACED, misplacedTasks } from './misplaced.ts';

/**
 * Takes tasks off nodes that do not suit them any more, because the labels, the role or the size of
 * the node changed after they were placed. Their orchestrator replaces them elsewhere.
 */
export class ConstraintEnforcer implements Controller {
  readonly name = 'constraint-enforcer';
  readonly #components: ControllerComponents;

  constructor(components: ControllerComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    return keysFor('node', tx.all('node'));
  }

  keysOf(change: StoreChange): Key[] {
    const isRelevant =
      change.kind === 'node' && change.type === 'update' && isRelevantNodeChange(change);
    return isRelevant ? keysFor('node', [change.object]) : [];
  }

  async reconcile(node: Key): Promise<void> {
    const { store, clock } = this.#components;
    const misplaced = store.view((tx) => misplacedOn(tx, node.id));
    await store.batch(misplaced, (tx, { id }) => {
      const task = tx.get('task', id);
      if (!task?.status || task.status.state >= TaskState.COMPLETE) return;
      const now = new Date(clock.now());
      const status = changedStatus(task.status, {
        state: TaskState.REJECTED,
        timestamp: now,
        appliedAt: now,
        message: 'task rejected by constraint enforcer',
        err: MISPLACED,
        reason: TaskReason.MISPLACED,
      });
      tx.update('task', { ...task, status });
    });
  }
}

function misplacedOn(tx: ReadTx, nodeId: string): Task[] {
  const node = tx.get('node', nodeId);
  if (!node) return [];
  return misplacedTasks(
    node,
    tx.find('task', { nodeId }),
    (id) => tx.get('service', id),
    (task) => siblingsOf(tx, task),
  );
}

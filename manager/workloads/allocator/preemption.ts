import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { predecessorsOf, waitsForAddress } from '../../model/tasks/task-addresses.ts';
import { stateOf } from '../../model/tasks/tasks.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';

/** A node that asks for an address, in order to run `tasks`. */
export interface NodeClaim {
  readonly tasks: readonly Task[];
}

/**
 * Those of `holders` that must give up their address on a full network: tasks that fit no node. A node may
 * also preempt other unassigned tasks, which could not run without it.
 */
export function* preemptible(
  tx: ReadTx,
  holders: Iterable<Task>,
  node?: NodeClaim,
): Iterable<Task> {
  const spared = new Set<string>();
  for (const task of holders) {
    if (stateOf(task) !== TaskState.PENDING || !task.serviceId || hasStaticAddress(task)) continue;
    // Tasks that lack only addresses would preempt each other forever.
    const fitsNowhere = Boolean(task.status?.err) && !waitsForAddress(task);
    if (node ? node.tasks.some(({ id }) => id === task.id) : !fitsNowhere) continue;
    const isReplacement = predecessorsOf(tx, task).length > 0;
    if (isReplacement && !task.status?.err) continue;
    // One replacement per service keeps its address, so that the service can come back.
    if (isReplacement && !spared.has(task.serviceId)) spared.add(task.serviceId);
    else yield task;
  }
}

/** The task stays PENDING, and asks for another address once a node fits. */
export function preempt(tx: WriteTx, task: Task, networkId: string): void {
  const networks = task.networks.map((attachment) =>
    attachment.network?.id === networkId ? { ...attachment, addresses: [] } : attachment,
  );
  tx.update('task', { ...task, networks });
}

function hasStaticAddress({ spec }: Task): boolean {
  return spec?.networks.some(({ addresses }) => addresses.length > 0) ?? false;
}

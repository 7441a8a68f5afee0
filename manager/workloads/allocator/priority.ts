import type { Network, Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { isIngress } from '../../model/networks/networks.ts';
import { predecessorsOf, waitsForAddress } from '../../model/tasks/task-addresses.ts';
import { hasEnded, isRunnable, stateOf } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';
import { countAvailable, exhausted } from './addresses.ts';
import type { NodeClaim } from './preemption.ts';

/** With this many addresses available, the reservations are not counted: that reads all tasks of a network. */
const RESERVED_MAX = 64;

/** A `replacement` follows a task that has ended, a `successor` one that still holds its addresses. */
export type Priority = 'replacement' | 'successor' | 'new';

export function priorityOf(tx: ReadTx, task: Task | undefined): Priority {
  const predecessors = task ? predecessorsOf(tx, task) : [];
  if (predecessors.length === 0) return 'new';
  return predecessors.every(hasEnded) ? 'replacement' : 'successor';
}

/**
 * Throws AddressesExhausted if replacements need all that is available. A task frees its addresses when it
 * ends, but its replacement is created and placed in later transactions.
 */
export function requireUnreserved(tx: ReadTx, network: Network, node?: NodeClaim): void {
  const available = countAvailable(tx, network, RESERVED_MAX, node);
  if (available === RESERVED_MAX) return;
  if (available === 0 || available <= reservedOn(tx, network)) throw exhausted(network);
}

function reservedOn(tx: ReadTx, network: Network): number {
  return tx
    .find('service', { networkId: network.id })
    .flatMap(({ id }) => tx.find('task', { serviceId: id }))
    .reduce((sum, task) => sum + reservedFor(tx, task, network), 0);
}

function reservedFor(tx: ReadTx, task: Task, network: Network): number {
  const isOn = (attachments: Task['networks'] = []) =>
    attachments.some((one) => one.network?.id === network.id && one.addresses.length > 0);
  // A node loses its address on an application overlay with its last task there.
  const forNode = (former: readonly Task[]) =>
    Number(
      !isIngress(network) &&
        former.some(({ nodeId }) => !isOn(tx.get('node', nodeId)?.attachments)),
    );
  if (hasEnded(task)) return task.desiredState <= TaskState.RUNNING ? 1 + forNode([task]) : 0;
  const isComing =
    stateOf(task) <= TaskState.PENDING &&
    isRunnable(task) &&
    (!task.status?.err || waitsForAddress(task));
  if (!isComing || priorityOf(tx, task) !== 'replacement') return 0;
  return Number(!isOn(task.networks)) + forNode(predecessorsOf(tx, task));
}

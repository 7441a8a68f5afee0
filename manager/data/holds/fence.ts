// A node that is cut off from the managers keeps its tasks running, so the other nodes must ignore their endpoints.

import { STANDBY_LIMITS } from '../../../common/limits/standby.ts';
import { isDown } from '../../model/nodes/nodes.ts';
import { mayBeRunning } from '../../model/tasks/tasks.ts';
import { hasReported } from '../../model/volumes/copies/standby-home.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { type Copy, tasksMounting } from './holds.ts';

/** Revokes the grants of the tasks that may still write to the old copy. */
export function fenceTasks(tx: WriteTx, copy: Copy): void {
  const node = tx.get('node', copy.nodeId);
  const added = tasksMounting(tx, copy).map(({ id }) => id);
  if (!node || !isDown(node) || added.length === 0) return;
  const all = new Set([...(node.fencedTasks?.ids ?? []), ...added]);
  tx.update('node', { ...node, fencedTasks: { ids: [...all].slice(-STANDBY_LIMITS.fenced.max) } });
}

/** The node has returned, and stopped all fenced tasks. */
export function isFenceObsolete(tx: ReadTx, nodeId: string): boolean {
  const tasks = tx.get('node', nodeId)?.fencedTasks?.ids.flatMap((id) => tx.get('task', id) ?? []);
  return tasks !== undefined && hasReported(tx, nodeId) && !tasks.some(mayBeRunning);
}

export function liftFence(tx: WriteTx, nodeId: string): void {
  const node = tx.get('node', nodeId);
  if (node && isFenceObsolete(tx, nodeId)) tx.update('node', { ...node, fencedTasks: undefined });
}

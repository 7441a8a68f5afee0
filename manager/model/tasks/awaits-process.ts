import { levelOf } from '../../../common/cluster/feature-level.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { stateOf } from './tasks.ts';

/** From this level, a node reports the PID of a stack's task before the task is ready. */
const EARLY_PID_FEATURE_LEVEL = 5;

/** Whether a stack's task is STARTING without a process: its start is under way, or waits for another container. */
export function awaitsProcess(tx: ReadTx, task: Task): boolean {
  if (stateOf(task) !== TaskState.STARTING || task.status?.container?.pid) return false;
  return (levelOf(tx.get('node', task.nodeId)?.description) ?? 0) >= EARLY_PID_FEATURE_LEVEL;
}

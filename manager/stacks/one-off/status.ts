import type { RunStatus } from '../../../common/api/stacks/commands.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskReason, TaskState } from '../../../proto/gen/swarm/types.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { reasonOf } from '../../model/tasks/reason.ts';
import { hasEnded, isRunnable, stateOf } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';

const EXITS = [TaskReason.EXITED, TaskReason.OOM_KILLED];

export function oneOffStatus(tx: ReadTx, { id, spec }: Service): RunStatus {
  const [task] = tx.get('service', id) ? tx.find('task', { serviceId: id }) : [];
  const names = { ID: id, Name: nameOf(spec) };
  if (!task) return { ...names, State: 'failed', Message: 'the job was removed' };
  return { ...names, ContainerID: task.status?.container?.containerId, ...progressOf(tx, task) };
}

function progressOf(tx: ReadTx, task: Task): Pick<RunStatus, 'State' | 'ExitCode' | 'Message'> {
  const { err = '', container } = task.status ?? {};
  const state = stateOf(task);
  if (
    state === TaskState.COMPLETE ||
    (state === TaskState.FAILED && EXITS.includes(reasonOf(task)))
  )
    return { State: 'exited', ExitCode: container?.exitCode ?? 0 };
  if (hasEnded(task) || !isRunnable(task))
    return {
      State: 'failed',
      Message: err || `node ${nodeName(tx, task.nodeId)} became unavailable`,
    };
  if (state < TaskState.ASSIGNED) return { State: 'pending', Message: err || undefined };
  if (state < TaskState.READY) return { State: 'preparing' };
  return { State: state < TaskState.RUNNING ? 'ready' : 'running' };
}

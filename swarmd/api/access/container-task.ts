import { sidecarContainerName } from '../../../common/workloads/options/sidecars.ts';
import { sidecarsIn } from '../../../common/workloads/tasks/containers.ts';
import { type ReadTx, taskName } from '../../../manager/index.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import type { ContainerIdentity } from './engines.ts';

const TASK_ID_LABEL = 'com.docker.swarm.task.id';

/** A container's own labels prove nothing: its spec and its image can set any. */
export function taskOfContainer(
  tx: ReadTx,
  { name, labels }: Omit<ContainerIdentity, 'id'>,
): Task | undefined {
  const task = tx.get('task', labels[TASK_ID_LABEL] ?? '');
  if (!task) return undefined;
  const main = taskName(task);
  const sidecars = sidecarsIn(task.spec).map((one) => sidecarContainerName(main, one.name));
  return [main, ...sidecars].includes(name) ? task : undefined;
}

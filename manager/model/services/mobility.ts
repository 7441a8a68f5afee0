import { isBindName } from '../../../common/data/volume-stamp.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { type Mount, Mount_MountType as MountType } from '../../../proto/gen/swarm/specs.ts';
import { UpdateConfig_UpdateOrder as Order } from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { hasHostPorts } from '../specs/modes.ts';
import { mountsIn } from '../specs/specs.ts';
import { taskVolumes } from '../volumes/claims.ts';
import { localVolumesOf } from '../volumes/local-volumes.ts';
import { versionOf } from './canary.ts';

/** Whether, and how, a task may be moved to another node. */

/** Whether the task and its replacement may run at the same time. */
export function canStartFirst(service: Service, task: Task): boolean {
  if (localVolumesOf(service, task).some(({ isWritable }) => isWritable)) return false;
  if (service.spec?.update?.order === Order.START_FIRST) return true;
  // Any other writable storage may be shared between the nodes, as NFS is.
  return !hasHostPorts(service) && writableMounts(task).length === 0;
}

/** A rebalance leaves such a task alone. */
export function hasLocalData(service: Service, task: Task): boolean {
  const hasBind = writableMounts(task).some(({ type }) => type === MountType.BIND);
  return hasBind || localVolumesOf(service, task).length > 0;
}

/** A drain does not replace a task that is pinned, or whose volumes it is going to move. */
export function staysForVolumes(tx: ReadTx, task: Task, moveVolumes: boolean): boolean {
  return taskVolumes(tx, task).some(
    ({ claim, policy, name }) =>
      claim?.nodeId === task.nodeId && (policy === 'pin' || (moveVolumes && !isBindName(name))),
  );
}

/** Those that outlive the task: not tmpfs, and not anonymous volumes. */
function writableMounts({ spec }: Task): Mount[] {
  return mountsIn(spec).filter(({ source, readonly }) => source !== '' && !readonly);
}

/** The task with the spec that its replacement would get: a change of constraints leaves it running. */
export function asReplacement(service: Service, task: Task): Task {
  const { spec, specVersion } = versionOf(service, task);
  return { ...task, spec: spec?.task, specVersion };
}

import type { NetworkAttachment, Task } from '../../../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability } from '../../../../proto/gen/swarm/specs.ts';
import { TaskState, TaskStatus } from '../../../../proto/gen/swarm/types.ts';
import { isOverlay } from '../../../model/networks/networks.ts';
import { keepsTasks } from '../../../model/nodes/nodes.ts';
import { activeReserveOf, startsWithoutLeader } from '../../../model/services/wake-reserve.ts';
import type { ReadTx } from '../../../store/types.ts';
import { attachmentTo, wantedNetworks } from '../../../workloads/allocator/task.ts';
import { newTask } from '../../../workloads/orchestrator/plan.ts';
import { findCluster } from '../session-message.ts';

/** The task that a node may start for a sleeping service. It has the service's ID, and is never stored. */
export function reserveTaskOf(tx: ReadTx, serviceId: string): Task | undefined {
  const service = tx.get('service', serviceId);
  const reserve = service && activeReserveOf(service);
  const node = reserve && tx.get('node', reserve.nodeId);
  if (!service?.endpoint || !reserve || !node || !startsWithoutLeader(service)) return undefined;
  if (node.spec?.availability !== Availability.ACTIVE || !keepsTasks(service, node))
    return undefined;
  const task = newTask(service, findCluster(tx), {
    id: service.id,
    slot: 1,
    nodeId: node.id,
    desiredState: TaskState.RUNNING,
    now: new Date(0),
    logicalTime: 0,
    endpoint: service.endpoint,
    listenWait: undefined,
  });
  const networks: NetworkAttachment[] = [];
  for (const [network, config] of wantedNetworks(tx, task, service)) {
    const held = reserve.networks.find(({ networkId }) => networkId === network.id);
    if (!held && isOverlay(network)) return undefined;
    networks.push(attachmentTo(network, held?.addresses ?? [], config));
  }
  const status = TaskStatus.fromPartial({ state: TaskState.ASSIGNED });
  // Its grants get the version, so any task that the leader creates later outranks it.
  return { ...task, meta: service.meta, status, networks, isReserve: true };
}

import { failedPrecondition } from '../../common/base/errors.ts';
import { isBindName } from '../../common/data/volume-stamp.ts';
import type { Node, Task, VolumeMove, VolumeOwner } from '../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability } from '../../proto/gen/swarm/specs.ts';
import { NodeState, NodeStatus } from '../../proto/gen/swarm/types.ts';
import { nodeName } from '../model/nodes/node-name.ts';
import { satisfies } from '../model/nodes/satisfies.ts';
import { isRunnable } from '../model/tasks/tasks.ts';
import { ownerName, pinningClaims } from '../model/volumes/claims.ts';
import { standbyOf } from '../model/volumes/copies/standby.ts';
import { slotOf } from '../model/volumes/holds.ts';
import { firstTask, type SlotTask } from '../model/volumes/local-volumes.ts';
import { describeData } from '../model/volumes/obstacles.ts';
import type { SlotGroup } from '../model/volumes/slot-group.ts';
import type { ReadTx } from '../store/types.ts';
import { contextAfterMove } from '../workloads/scheduler/context.ts';
import { NodeInfo } from '../workloads/scheduler/node-info.ts';
import { confirm } from '../workloads/scheduler/schedule.ts';
import { requireUp } from './holds/checks.ts';
import { slotsUsing, tasksMounting } from './holds/holds.ts';

/** Why `slots` could not all run on `target` once their volumes on `fromNodeId` are there; else undefined. */
export function misfitOn(
  tx: ReadTx,
  target: Node,
  { slots, fromNodeId }: { readonly slots: readonly VolumeOwner[]; readonly fromNodeId?: string },
): string | undefined {
  // After an election no node is READY for a moment, which must not fail a move.
  const status = NodeStatus.fromPartial({ ...target.status, state: NodeState.READY });
  const info = new NodeInfo({ ...target, status });
  for (const task of tx.find('task', { nodeId: target.id })) info.put(task);
  const context = contextAfterMove(tx);

  const dataLeft = (task: SlotTask) => {
    // Without a source, the caller has placed the slots' other data.
    if (fromNodeId === undefined) return undefined;
    const pin = pinningClaims(tx, task).find(
      ({ nodeId, volume }) => nodeId !== target.id && (nodeId !== fromNodeId || isBindName(volume)),
    );
    return pin && `its ${describeData(pin.volume)} is on ${nodeName(tx, pin.nodeId)}`;
  };
  const reasonFor = (task: Task) => {
    info.remove(task.id);
    const result = confirm(info, task, context);
    const [rejection] = 'rejections' in result ? result.rejections : [];
    return rejection && `it needs ${rejection.wanted} (found: ${rejection.had})`;
  };

  for (const owner of slots) {
    const [service] = tx.find('service', { name: owner.service });
    if (!service) continue;
    const spec = service.spec?.task;
    const constraints = spec?.placement?.constraints ?? [];
    const slot = { serviceId: service.id, slot: owner.slot };
    const task = tx.find('task', { slot }).find(isRunnable);
    // A slot that was scaled away reserves nothing, but must be able to return.
    const reason = satisfies(target, constraints)
      ? (dataLeft({ ...firstTask(service), ...slot }) ?? (task && reasonFor({ ...task, spec })))
      : `the node does not satisfy its constraints (${constraints.join(', ')})`;
    if (reason) return `${ownerName(owner)} cannot run on ${nodeName(tx, target.id)}: ${reason}`;
  }
  return undefined;
}

type Ends = Pick<VolumeMove, 'toNodeId'> & { readonly fromNodeId?: string };

/** Throws unless the target can take the volumes and run their slots. */
export function checkTarget(tx: ReadTx, ends: Ends, { volumes, slots }: SlotGroup): void {
  const target = requireUp(tx, ends.toNodeId);
  const name = nodeName(tx, target.id);
  const availability = target.spec?.availability ?? Availability.ACTIVE;
  if (availability !== Availability.ACTIVE) {
    const state = availability === Availability.DRAIN ? 'drained' : 'paused';
    const hint = `Choose another node, or run: swarmctl node update --availability active ${name}`;
    throw failedPrecondition(`node ${name} is ${state} and accepts no tasks`, hint);
  }
  for (const volume of volumes) {
    // A move would start from that copy's files, and consume it.
    if (standbyOf(tx, volume)?.placements.some((one) => one.nodeId === target.id && one.mustKeep)) {
      const message = `node ${name} has yet to keep its old standby copy of ${volume} as a volume`;
      throw failedPrecondition(message, 'Try again in a minute, or choose another node.');
    }
    const copy = { volume, nodeId: target.id };
    const [user] = [...slotsUsing(tx, copy), ...tasksMounting(tx, copy).map(slotOf)];
    if (!user) continue;
    const message = `node ${name} has its own volume ${volume}, which belongs to ${ownerName(user)}`;
    throw failedPrecondition(message, 'Choose another node.');
  }
  const misfit = misfitOn(tx, target, { ...ends, slots });
  if (misfit) throw failedPrecondition(misfit, 'Choose another node, or update the service.');
}

import { isBindName } from '../../../../../common/volume-stamp.ts';
import type { Node, Task, VolumeOwner } from '../../../../../proto/gen/swarm/objects.ts';
import { NodeState, NodeStatus } from '../../../../../proto/gen/swarm/types.ts';
import { nodeName } from '../../../../model/node-name.ts';
import { satisfies } from '../../../../model/satisfies.ts';
import { isRunnable } from '../../../../model/tasks.ts';
import { ownerName, pinningClaims } from '../../../../model/volumes/claims.ts';
import { firstTask, type SlotTask } from '../../../../model/volumes/local-volumes.ts';
import { describeData } from '../../../../model/volumes/obstacles.ts';
import { contextAfterMove } from '../../../../scheduler/context.ts';
import { NodeInfo } from '../../../../scheduler/node-info.ts';
import { confirm } from '../../../../scheduler/schedule.ts';
import type { ReadTx } from '../../../../store/types.ts';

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

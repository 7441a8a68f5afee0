import type { Node, Task, VolumeOwner } from '../../proto/gen/swarm/objects.ts';
import { NodeState, NodeStatus } from '../../proto/gen/swarm/types.ts';
import { isRunnable } from '../orchestrator/facts.ts';
import { filterContext } from '../scheduler/context.ts';
import { NodeInfo } from '../scheduler/node-info.ts';
import { satisfies } from '../scheduler/satisfies.ts';
import { confirm } from '../scheduler/schedule.ts';
import { ownerName, pinningClaims } from '../store/claims.ts';
import { nodeName } from '../store/node-name.ts';
import type { Kind, ReadTx } from '../store/types.ts';

/** Why `slots` could not all run on `target` once their volumes on `fromNodeId` are there; else undefined. */
export function misfitOn(
  tx: ReadTx,
  target: Node,
  { slots, fromNodeId }: { readonly slots: readonly VolumeOwner[]; readonly fromNodeId: string },
): string | undefined {
  // After an election no node is READY for a moment, which must not fail a move.
  const status = NodeStatus.fromPartial({ ...target.status, state: NodeState.READY });
  const info = new NodeInfo({ ...target, status });
  for (const task of tx.find('task', { nodeId: target.id })) info.put(task);
  const context = filterContext((read) => read(withoutClaimsAndHolds(tx)));

  const reasonFor = (task: Task) => {
    const pin = pinningClaims(tx, task).find(
      ({ nodeId }) => ![fromNodeId, target.id].includes(nodeId),
    );
    if (pin) return `its volume ${pin.volume} is on ${nodeName(tx, pin.nodeId)}`;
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
      ? task && reasonFor({ ...task, spec })
      : `the node does not satisfy its constraints (${constraints.join(', ')})`;
    if (reason) return `${ownerName(owner)} cannot run on ${nodeName(tx, target.id)}: ${reason}`;
  }
  return undefined;
}

/** Claims and holds tie the slots to the source, and the move ends both. */
function withoutClaimsAndHolds(tx: ReadTx): ReadTx {
  const isShown = (kind: Kind) => kind !== 'claim' && kind !== 'hold';
  return {
    get: (kind, id) => (isShown(kind) ? tx.get(kind, id) : undefined),
    find: (kind, by) => (isShown(kind) ? tx.find(kind, by) : []),
    all: (kind) => (isShown(kind) ? tx.all(kind) : []),
    count: (kind) => (isShown(kind) ? tx.count(kind) : 0),
    serviceTotals: () => tx.serviceTotals(),
    fileBytes: (kind) => tx.fileBytes(kind),
  };
}

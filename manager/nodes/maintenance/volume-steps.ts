import type { DrainStep } from '../../../common/api/cluster/maintenance.ts';
import { isSwarmError } from '../../../common/base/errors.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import {
  type Node,
  Task,
  type VolumeMove,
  type VolumeOwner,
} from '../../../proto/gen/swarm/objects.ts';
import { Placement } from '../../../proto/gen/swarm/specs.ts';
import { BIND_HINT, moveGroup, planMove } from '../../data/operations/sources/move/plan.ts';
import { byLastWrite } from '../../model/meta.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { asReplacement } from '../../model/services/mobility.ts';
import { ownerName } from '../../model/volumes/claims.ts';
import { standbyOf } from '../../model/volumes/copies/standby.ts';
import { hasStamps, isInTheWay } from '../../model/volumes/copy-state.ts';
import { firstTask } from '../../model/volumes/local-volumes.ts';
import { isActive, phaseName } from '../../model/volumes/moves.ts';
import { describeData } from '../../model/volumes/obstacles.ts';
import type { ReadTx } from '../../store/types.ts';
import { contextAfterMove } from '../../workloads/scheduler/context.ts';
import type { NodeInfo } from '../../workloads/scheduler/node-info.ts';
import { schedule } from '../../workloads/scheduler/schedule.ts';
import type { RemainingVolume } from './remaining.ts';

export type VolumeTarget = { readonly nodeId: string } | { readonly problem: string };

/** A move that the store allows. Its nodes may still refuse it. */
export interface PreviewedMove
  extends Pick<VolumeMove, 'volumes' | 'fromNodeId' | 'toNodeId' | 'isStamped'> {
  readonly step: DrainStep;
}

interface StepOptions {
  readonly moveVolumes: boolean;
  readonly isPreview: boolean;
  readonly onMove?: ((move: PreviewedMove) => void) | undefined;
  /** Lazy, because it reads every task of the swarm. */
  readonly nodes: () => readonly NodeInfo[];
}

export function volumeStep(
  tx: ReadTx,
  node: Node,
  volume: RemainingVolume,
  options: StepOptions,
): DrainStep {
  const { claim, owner } = volume;
  const isBind = isBindName(claim.volume);
  const again = `swarmctl node drain --move-volumes ${nodeName(tx, node.id)}`;
  const step = { Name: `volume ${claim.volume}`, Action: 'move-volume' } as const;
  const move = moveOf(tx, node, volume);
  if (move && isActive(move)) {
    const Message = `${phaseName(move)}, to ${nodeName(tx, move.toNodeId)}`;
    return { ...step, State: 'moving', Message };
  }
  if (!options.moveVolumes || isBind) {
    return {
      Name: ownerName(owner),
      Action: 'stay',
      State: 'blocked',
      Message: `pinned to this node by ${describeData(claim.volume)}`,
      Hint: isBind ? BIND_HINT : `To move the data too, run "${again}".`,
    };
  }
  if (move && !options.isPreview) {
    const Message = move.error
      ? `the move failed: ${move.error.replaceAll('\n', '. ')}`
      : 'the move was cancelled';
    return { ...step, State: 'blocked', Message, Hint: `To try again, run "${again}".` };
  }
  const target = volumeTarget(tx, volume, options.nodes());
  if ('nodeId' in target) {
    const [fromNodeId, toNodeId] = [node.id, target.nodeId];
    const planned = { ...step, State: 'waiting', Message: `to ${nodeName(tx, toNodeId)}` } as const;
    options.onMove?.({
      step: planned,
      volumes: moveGroup(tx, fromNodeId, [claim.volume]).volumes,
      fromNodeId,
      toNodeId,
      isStamped: hasStamps(tx, fromNodeId) && hasStamps(tx, toNodeId),
    });
    return planned;
  }
  const Hint = 'Add or activate a node that suits the service and has no volume of this name.';
  return { ...step, State: 'blocked', Message: target.problem, Hint };
}

/** The volume's move that is under way, or that did not complete during this drain. */
export function moveOf(tx: ReadTx, node: Node, { claim }: RemainingVolume): VolumeMove | undefined {
  const last = tx
    .find('move', { volume: claim.volume })
    .filter(({ fromNodeId }) => fromNodeId === node.id)
    .sort(byLastWrite)
    .at(-1);
  if (!last || isActive(last)) return last;
  return node.drain?.volumeMoveIds.includes(last.id) ? last : undefined;
}

/** The node of the standby copy, or else the one that the scheduler would pick for a task without data. */
export function volumeTarget(
  tx: ReadTx,
  volume: RemainingVolume,
  nodes: readonly NodeInfo[],
): VolumeTarget {
  const { claim } = volume;
  const copies = tx.find('claim', { volume: claim.volume });
  const taken = new Set(copies.filter(({ owners }) => owners.length > 0).map((c) => c.nodeId));
  const free = nodes.filter(({ node }) => !taken.has(node.id));
  if (free.length === 0 && taken.size > 1) {
    return { problem: 'every other node has a volume of this name in use' };
  }
  const cluttered = new Set(copies.filter(isInTheWay).map(({ nodeId }) => nodeId));
  const clean = free.filter(({ node }) => !cluttered.has(node.id));
  const standby = clean.find(({ node }) => node.id === standbyOf(tx, claim.volume)?.copy?.nodeId);
  const seeded = standby && pickTarget(tx, volume, [standby]);
  if (seeded && 'nodeId' in seeded) return seeded;
  const target = pickTarget(tx, volume, clean);
  return 'nodeId' in target || clean.length === free.length ? target : pickTarget(tx, volume, free);
}

function pickTarget(tx: ReadTx, volume: RemainingVolume, nodes: readonly NodeInfo[]): VolumeTarget {
  const { volume: name, nodeId: fromNodeId } = volume.claim;
  try {
    const probe = probeOf(tx, volume, moveGroup(tx, fromNodeId, [name]).slots);
    const { assigned, explanation } = schedule(nodes, [probe], contextAfterMove(tx), 0);
    const toNodeId = assigned[0]?.info.node.id;
    if (!toNodeId) return { problem: `no other node can take it: ${explanation?.summary}` };
    planMove(tx, { volume: name, fromNodeId, toNodeId });
    return { nodeId: toNodeId };
  } catch (error) {
    if (isSwarmError(error)) return { problem: error.message };
    throw error;
  }
}

/** A task of the service, with the constraints of all slots that move with it. */
function probeOf(
  tx: ReadTx,
  { claim, service, task }: RemainingVolume,
  slots: readonly VolumeOwner[],
): Task {
  const probe = task
    ? asReplacement(service, task)
    : { ...Task.fromPartial({ id: claim.id }), ...firstTask(service) };
  const services = [
    service,
    ...slots.flatMap((slot) => tx.find('service', { name: slot.service })),
  ];
  const constraints = new Set(
    services.flatMap(({ spec }) => spec?.task?.placement?.constraints ?? []),
  );
  const placement = Placement.fromPartial({
    ...probe.spec?.placement,
    constraints: [...constraints],
  });
  return { ...probe, spec: probe.spec && { ...probe.spec, placement } };
}

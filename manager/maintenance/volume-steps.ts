import type { DrainStep } from '../../common/docker/api-maintenance.ts';
import { isSwarmError } from '../../common/errors.ts';
import { type Node, Task, type VolumeMove } from '../../proto/gen/swarm/objects.ts';
import { asReplacement } from '../orchestrator/mobility.ts';
import { filterContext } from '../scheduler/context.ts';
import type { NodeInfo } from '../scheduler/node-info.ts';
import { schedule } from '../scheduler/schedule.ts';
import { ownerName } from '../store/claims.ts';
import { firstTask, ownerOf } from '../store/local-volumes.ts';
import { byLastWrite, isActive, phaseName } from '../store/moves.ts';
import { nodeName } from '../store/node-name.ts';
import type { ReadTx } from '../store/types.ts';
import { planMove } from '../volumes/move-plan.ts';
import type { RemainingVolume } from './remaining.ts';

export type VolumeTarget = { readonly nodeId: string } | { readonly problem: string };

interface StepOptions {
  readonly moveVolumes: boolean;
  readonly isPreview: boolean;
  /** Lazy, because it reads every task of the swarm. */
  readonly nodes: () => readonly NodeInfo[];
}

export function volumeStep(
  tx: ReadTx,
  node: Node,
  volume: RemainingVolume,
  options: StepOptions,
): DrainStep {
  const { claim, service, task } = volume;
  const again = `swarmctl node drain --move-volumes ${nodeName(tx, node.id)}`;
  const step = { Name: `volume ${claim.volume}`, Action: 'move-volume' } as const;
  const move = moveOf(tx, node, volume);
  if (move && isActive(move)) {
    const Message = `${phaseName(move)}, to ${nodeName(tx, move.toNodeId)}`;
    return { ...step, State: 'moving', Message };
  }
  if (!options.moveVolumes) {
    return {
      Name: ownerName(ownerOf(service, task ?? firstTask(service))),
      Action: 'stay',
      State: 'blocked',
      Message: `pinned to this node by volume ${claim.volume}`,
      Hint: `To move the data too, run "${again}".`,
    };
  }
  if (move && !options.isPreview) {
    const Message = move.error ? `the move failed: ${move.error}` : 'the move was cancelled';
    return { ...step, State: 'blocked', Message, Hint: `To try again, run "${again}".` };
  }
  const target = volumeTarget(tx, volume, options.nodes());
  if ('nodeId' in target) {
    return { ...step, State: 'waiting', Message: `to ${nodeName(tx, target.nodeId)}` };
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

/** The node that the scheduler would pick for the volume's task if it had no data yet. */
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
  const context = filterContext((read) => read(tx));
  const { assigned, explanation } = schedule(free, [probeOf(volume)], context, 0);
  const toNodeId = assigned[0]?.info.node.id;
  if (!toNodeId) return { problem: `no other node can take it: ${explanation?.summary}` };
  try {
    planMove(tx, { volume: claim.volume, fromNodeId: claim.nodeId, toNodeId });
    return { nodeId: toNodeId };
  } catch (error) {
    if (isSwarmError(error)) return { problem: error.message };
    throw error;
  }
}

/** A task of the service without mounts, so that its claims do not tie it to the source. */
function probeOf({ claim, service, task }: RemainingVolume): Task {
  const probe = task
    ? asReplacement(service, task)
    : { ...Task.fromPartial({ id: claim.id }), ...firstTask(service) };
  const { spec } = probe;
  if (spec?.runtime?.$case !== 'container') return probe;
  const container = { ...spec.runtime.container, mounts: [] };
  return { ...probe, spec: { ...spec, runtime: { $case: 'container', container } } };
}

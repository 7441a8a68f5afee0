import { TimeSlices } from '../../../common/async/time-slices.ts';
import { invalid } from '../../../common/base/errors.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import type {
  DrainNodeRequest,
  NodeResponse,
  RebalanceRequest,
  RebalanceResponse,
} from '../../../proto/gen/swarm/control.ts';
import {
  type Node,
  VolumeMove_Phase as Phase,
  type PlannedMove,
  type Service,
  Task,
  type VolumeMove,
} from '../../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability, NodeSpec } from '../../../proto/gen/swarm/specs.ts';
import { auditChange } from '../../admission/audit.ts';
import { admitFeatures, checkFeatures } from '../../admission/feature-gate.ts';
import { type ControlContext, now, requireObject, writeObject } from '../../admission/write.ts';
import { abandonMove } from '../../data/operations/sources/move/steps.ts';
import { modeOf } from '../../model/specs/modes.ts';
import { isRunnable } from '../../model/tasks/tasks.ts';
import { isActive } from '../../model/volumes/moves.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { planRebalance, type RebalancePlan } from '../../workloads/orchestrator/rebalance.ts';

/** What the feature gate is asked about before a rebalance writes to any task. */
const PLANNED = { before: undefined, after: Task.fromPartial({ plannedMove: {} }) };

/**
 * Pauses the node and marks it as draining; the leader's loops do the rest. Repeating it can turn
 * `moveVolumes` on but not off, which would start tasks without their data. A node that is drained
 * already stays so, unless its volumes are to move.
 */
export async function drainNode(
  context: ControlContext,
  request: DrainNodeRequest,
): Promise<NodeResponse> {
  const node = await writeObject(context, 'node', (tx) => {
    const stored = requireObject(tx, 'node', request.nodeId);
    const moveVolumes = request.moveVolumes || (stored.drain?.moveVolumes ?? false);
    const spec = stored.spec ?? NodeSpec.fromPartial({});
    const isDrained = spec.availability === Availability.DRAIN;
    if (isDrained && !moveVolumes) return stored;
    // Forgetting the moves that failed makes the drain try them again.
    const volumeMoveIds = activeVolumeMoves(tx, stored).map(({ id }) => id);
    const startedAt = stored.drain?.startedAt ?? now(context);
    const drain = { moveVolumes, startedAt, volumeMoveIds };
    const draining = isDrained
      ? { ...stored, drain }
      : { ...stored, drain, spec: { ...spec, availability: Availability.PAUSE } };
    tx.update('node', draining);
    return draining;
  });
  return { node };
}

/** The node's drain once it has `spec`. A change of availability ends it: active cancels, drain forces. */
export function drainAfterUpdate(tx: WriteTx, node: Node, spec: NodeSpec): Node['drain'] {
  if (spec.availability === node.spec?.availability) return node.drain;
  if (spec.availability !== Availability.ACTIVE) return undefined;
  for (const move of activeVolumeMoves(tx, node)) {
    abandonMove(tx, move, { phase: Phase.CANCELLED, error: '' });
  }
  return undefined;
}

function activeVolumeMoves(tx: ReadTx, { drain }: Node): VolumeMove[] {
  return (drain?.volumeMoveIds ?? []).flatMap((id) => tx.get('move', id) ?? []).filter(isActive);
}

/**
 * Plans a rebalance and writes each move on its task, where the orchestrator finds it. The plan
 * replaces earlier ones of the same services. Throws SWM_INVALID_ARGUMENT for a service that is not
 * replicated.
 */
export async function rebalanceServices(
  context: ControlContext,
  request: RebalanceRequest,
): Promise<RebalanceResponse> {
  const { store } = context;
  const { maxMoves = CLUSTER_LIMITS.rebalanceMoves.max } = request;
  checkLimit(CLUSTER_LIMITS.rebalanceMoves, 'maxMoves', maxMoves);
  // An empty transaction fails on a manager that has lost its leadership.
  const services = await store.update((tx) => {
    checkFeatures(tx, 'task', PLANNED);
    return servicesOf(tx, request.serviceIds);
  });
  const excludedNodeIds = new Set(request.excludedNodeIds);
  const steps = planRebalance((read) => store.view(read), { services, maxMoves, excludedNodeIds });
  const plan = await new TimeSlices(context, 'rebalance: plan').run(steps);
  if (!request.dryRun) await writePlan(context, plan);
  return { moves: plan.moves, skipped: plan.skipped };
}

function servicesOf(tx: ReadTx, ids: readonly string[]): Service[] {
  const isReplicated = (service: Service) => modeOf(service) === 'replicated';
  if (ids.length === 0) return [...tx.all('service')].filter(isReplicated);
  return [...new Set(ids)].map((id) => {
    const service = requireObject(tx, 'service', id);
    if (isReplicated(service)) return service;
    throw invalid(
      `service ${service.spec?.annotations?.name} cannot be rebalanced: only the tasks of replicated services move`,
    );
  });
}

async function writePlan(context: ControlContext, plan: RebalancePlan): Promise<void> {
  const { store } = context;
  const marks = new Map<string, PlannedMove | undefined>();
  for (const { id } of plan.superseded) marks.set(id, undefined);
  for (const [order, { taskId, toNodeId }] of plan.moves.entries()) {
    marks.set(taskId, { nodeId: toNodeId, order });
  }
  if (plan.moves.length > 0) await store.update((tx) => admitFeatures(tx, 'task', PLANNED));
  await store.batch(marks, (tx, [id, plannedMove]) => {
    auditChange(context, tx);
    const task = tx.get('task', id);
    if (task && isRunnable(task)) tx.update('task', { ...task, plannedMove });
  });
}

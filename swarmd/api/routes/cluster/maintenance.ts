import type { DrainStatus, RebalancePlan } from '../../../../common/api/cluster/maintenance.ts';
import { TimeSlices } from '../../../../common/async/time-slices.ts';
import { invalid } from '../../../../common/base/errors.ts';
import { CLUSTER_LIMITS } from '../../../../common/limits/cluster.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import {
  drainStatus,
  drainSteps,
  loadNodes,
  nodeName,
  type PreviewedMove,
  type ReadTx,
} from '../../../../manager/index.ts';
import type { RebalanceResponse } from '../../../../proto/gen/swarm/control.ts';
import type { RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import { requireManager } from '../../guards.ts';
import { fromManager } from '../../http/errors.ts';
import type { ById } from '../../http/params.ts';
import { Query } from '../../http/query.ts';
import { clientSignal } from '../../http/stream-reply.ts';
import { lookUp } from '../../lookup.ts';
import { withNodeChecks } from './drain-preview.ts';

export const maintenanceRoutes: RouteGroup = (app, components) => {
  const { node } = components;

  app.get<ById>('/nodes/:id/drain', (request) =>
    requireManager(node).read((tx) => drainStatus(tx, lookUp(tx, 'node', request.params.id))),
  );

  app.post<ById>('/nodes/:id/drain', async (request, reply): Promise<DrainStatus> => {
    const manager = requireManager(node);
    const query = new Query(request);
    const [moveVolumes, dryRun] = [query.flag('moveVolumes'), query.flag('dryRun')];
    const nodeId = await manager.read((tx) => lookUp(tx, 'node', request.params.id).id);
    const slices = new TimeSlices(components, 'drain: load nodes');
    const all = await slices.run(loadNodes((read) => manager.readLocal(read)));
    const nodes = all.filter((info) => info.node.id !== nodeId);
    const moves: PreviewedMove[] = [];
    const preview = { moveVolumes, nodes, onMove: (move: PreviewedMove) => moves.push(move) };
    const steps = manager.readLocal((tx) => drainSteps(tx, lookUp(tx, 'node', nodeId), preview));
    // A real move begins with the same checks.
    const Steps = dryRun
      ? await withNodeChecks(components, steps, moves, clientSignal(reply))
      : steps;
    if (!dryRun) await fromManager(controlFor(manager, request).drainNode({ nodeId, moveVolumes }));
    const { State } = manager.readLocal((tx) => drainStatus(tx, lookUp(tx, 'node', nodeId)));
    return { State, Steps };
  });

  app.post('/services/rebalance', async (request): Promise<RebalancePlan> => {
    const manager = requireManager(node);
    const query = new Query(request);
    const [names, dryRun] = [query.strings('service'), query.flag('dryRun')];
    const maxMoves = query.integer('maxMoves');
    if (maxMoves !== undefined && maxMoves < 0) throw invalid('maxMoves must not be negative');
    checkLimit(CLUSTER_LIMITS.rebalanceMoves, 'maxMoves', maxMoves ?? 0);
    const serviceIds = await manager.read((tx) =>
      names.map((name) => lookUp(tx, 'service', name).id),
    );
    const plan = await fromManager(
      controlFor(manager, request).rebalanceServices({
        serviceIds,
        maxMoves,
        dryRun,
        excludedNodeIds: [],
      }),
    );
    return manager.readLocal((tx) => planToApi(tx, plan));
  });
};

function planToApi(tx: ReadTx, { moves, skipped }: RebalanceResponse): RebalancePlan {
  const nameOf = (id: string) => tx.get('service', id)?.spec?.annotations?.name ?? id;
  return {
    Moves: moves.map(({ taskId, serviceId, slot, fromNodeId, toNodeId }) => ({
      TaskID: taskId,
      ServiceID: serviceId,
      Service: nameOf(serviceId),
      Slot: slot,
      From: nodeName(tx, fromNodeId),
      To: nodeName(tx, toNodeId),
      ToNodeID: toNodeId,
    })),
    Skipped: skipped.map(({ serviceId, reason }) => ({
      Service: nameOf(serviceId),
      Reason: reason,
    })),
  };
}

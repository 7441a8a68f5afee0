import { Trigger } from '../../../../common/async/trigger.ts';
import { failedPrecondition, invalid } from '../../../../common/base/errors.ts';
import {
  byLastWrite,
  defaultMoveTarget,
  type ManagerApi,
  resolveLiveNode,
  resolveMoveSource,
} from '../../../../manager/index.ts';
import { VolumeMove_Phase as Phase, type VolumeMove } from '../../../../proto/gen/swarm/objects.ts';
import type { RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import { volumeMoveToApi } from '../../convert/data/volume-move.ts';
import { requireManager } from '../../guards.ts';
import { readJson } from '../../http/json-body.ts';
import type { ById } from '../../http/params.ts';
import { clientSignal } from '../../http/stream-reply.ts';
import { lookUp } from '../../lookup.ts';

/** Moves of local volumes between nodes. */
export const volumeMoveRoutes: RouteGroup = (app, { node }) => {
  app.get('/volume-moves', () =>
    requireManager(node).read((tx) =>
      [...tx.all('move')].sort(byLastWrite).map((move) => volumeMoveToApi(tx, move)),
    ),
  );

  app.get<ById>('/volume-moves/:id', ({ params }) =>
    requireManager(node).read((tx) => volumeMoveToApi(tx, lookUp(tx, 'move', params.id))),
  );

  app.post('/volume-moves/create', async (request, reply) => {
    const manager = requireManager(node);
    const json = await readJson(request);
    const [reference, to] = [json.string('Volume'), json.string('To')];
    if (!reference) throw invalid('a move requires a Volume');
    const wanted = await manager.read((tx) => {
      const toNodeId = to ? resolveLiveNode(tx, to).id : defaultMoveTarget(tx, reference);
      const { volume, nodeId } = resolveMoveSource(tx, reference, toNodeId);
      return { volume, fromNodeId: nodeId, toNodeId };
    });
    if (wanted.fromNodeId === wanted.toNodeId) return reply.code(304).send();
    const begun = (await controlFor(manager, request).moveVolume(wanted)).move as VolumeMove;
    const move = await checked(manager, begun, clientSignal(reply));
    if (move.phase === Phase.FAILED) throw failedPrecondition(move.error);
    return reply.code(201).send(manager.readLocal((tx) => volumeMoveToApi(tx, move)));
  });

  app.post<ById>('/volume-moves/:id/cancel', async (request) => {
    const manager = requireManager(node);
    const { id } = await manager.read((tx) => lookUp(tx, 'move', request.params.id));
    const { move } = await controlFor(manager, request).cancelVolumeMove({ moveId: id });
    return manager.readLocal((tx) => volumeMoveToApi(tx, move as VolumeMove));
  });
};

/** The move once its nodes have been checked, so that a client that detaches still sees a refusal. */
async function checked(
  manager: ManagerApi,
  begun: VolumeMove,
  signal: AbortSignal,
): Promise<VolumeMove> {
  const changed = new Trigger();
  const unsubscribe = manager.subscribe(({ changes, restored }) => {
    if (restored || changes.some(({ object }) => object.id === begun.id)) changed.fire();
  });
  try {
    for (;;) {
      const move = manager.readLocal((tx) => tx.get('move', begun.id)) ?? begun;
      if (move.phase !== Phase.CHECKING) return move;
      await changed.wait(signal);
    }
  } finally {
    unsubscribe();
  }
}

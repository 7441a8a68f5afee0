import type { FastifyInstance } from 'fastify';
import {
  CLUSTER_VOLUMES_PATH,
  type ClusterVolumes,
} from '../../../common/api/data/cluster-volumes.ts';
import { Filters } from '../../api/http/filters.ts';
import { Query } from '../../api/http/query.ts';
import { type ClusterRouteComponents, contentOf } from '../../node-rpc/call-route.ts';
import { ClusterCall, type NodeResponse } from '../../node-rpc/cluster-call.ts';
import { type NodeVolume, volumeCopies } from '../merge/volumes.ts';

/** A node measures its volumes by walking their files. */
const SIZE_TIMEOUT_MS = 20_000;

/** GET /system/df, before and from API 1.52. */
interface DiskUsage {
  readonly Volumes?: readonly NodeVolume[];
  readonly VolumeUsage?: { readonly Items?: readonly NodeVolume[] };
}

/** Lists the volumes of all nodes with the slots that own them. */
export function volumeCopyRoutes(app: FastifyInstance, components: ClusterRouteComponents): void {
  app.get(CLUSTER_VOLUMES_PATH, async (request): Promise<ClusterVolumes> => {
    const call = new ClusterCall(components, request);
    const filters = new Filters(request, ['name', 'node', 'service']);
    const wantsSizes = new Query(request).flag('size');
    const { answers, unreachable } = await call.askAll({ path: '/volumes' });
    const listed = await Promise.all(
      answers.map(async (answer) => {
        const measured = wantsSizes ? await withSizes(call, answer) : undefined;
        const volumes = measured ?? contentOf<{ Volumes: NodeVolume[] }>(answer).Volumes;
        return [answer.node.id, volumes] as const;
      }),
    );
    // A local read, so that the list also works without a leader.
    const copies = call.manager.readLocal((tx) =>
      volumeCopies(tx, new Map(listed), components.clock.now()),
    );
    const Volumes = filters.select(
      copies,
      ({ Name, Node, Owners }) =>
        filters.pattern('name', [Name]) &&
        (filters.is('node', Node.Name) || filters.is('node', Node.ID)) &&
        (!filters.has('service') ||
          Owners.some((owner) => filters.is('service', serviceOf(owner)))),
    );
    return { Volumes, Warnings: unreachable.map(({ reason }) => reason) };
  });
}

/** Undefined if the node fails or takes too long: its volumes are then listed without sizes. */
async function withSizes(call: ClusterCall, { node }: NodeResponse) {
  return call
    .ask(node, { path: '/system/df?type=volume&verbose=1' }, SIZE_TIMEOUT_MS)
    .then((answer) => contentOf<DiskUsage>(answer))
    .then(({ Volumes, VolumeUsage }) => Volumes ?? VolumeUsage?.Items)
    .catch(() => undefined);
}

function serviceOf(owner: string): string {
  return owner.slice(0, owner.lastIndexOf('.'));
}

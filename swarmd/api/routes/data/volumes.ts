import { errorMessage, SwarmError } from '../../../../common/base/errors.ts';
import { refusePolicyLabels } from '../../../../common/data/backups/policy-labels.ts';
import { keptCopyOf } from '../../../../common/data/kept-copies.ts';
import { isStale } from '../../../../common/data/volume-stamp.ts';
import { VolumeStamp_State as State } from '../../../../proto/gen/swarm/volumes.ts';
import type { VolumeInfo } from '../../../../worker/index.ts';
import type { RouteGroup } from '../../components.ts';
import { nonEmptyList } from '../../convert/common.ts';
import { protectedElsewhere } from '../../convert/data/volume-protection.ts';
import { homeOf, recordedStatus, volumeStatusToApi } from '../../convert/data/volume-status.ts';
import { isOlderThan } from '../../http/api-version.ts';
import { notImplemented } from '../../http/errors.ts';
import { Filters } from '../../http/filters.ts';
import { readOptionalJson } from '../../http/json-body.ts';
import type { ByName } from '../../http/params.ts';
import { Query } from '../../http/query.ts';
import { rfc3339 } from '../../http/time.ts';
import { keepsLabels } from '../../networks/prune.ts';
import type { SwarmNodeApi } from '../../node-api.ts';
import { freeVolume } from './free-volume.ts';

export const VOLUME_FILTERS = ['dangling', 'driver', 'label', 'name'];

/** Volumes of this node. */
export const volumeRoutes: RouteGroup = (app, { node, clock }) => {
  const { volumes } = node.engine;

  app.get('/volumes', async (request) => {
    const filters = new Filters(request, VOLUME_FILTERS);
    const isDangling = ({ name }: VolumeInfo) => volumes.users(name).length === 0;
    const chosen = filters.select(volumes.list(), (volume) =>
      matches(filters, volume, isDangling(volume)),
    );
    const now = clock.now();
    const others = node.manager?.readLocal((tx) =>
      protectedElsewhere(tx, node.state().nodeId, now),
    );
    return {
      Volumes: withStatus(node, chosen, now),
      Warnings: null,
      ...nonEmptyList('ProtectedElsewhere', others ?? []),
    };
  });

  app.get<ByName>(
    '/volumes/:name',
    async ({ params }) => withStatus(node, [volumes.inspect(params.name)], clock.now())[0],
  );

  app.post('/volumes/create', async (request, reply) => {
    const body = await readOptionalJson(request);
    if (body?.has('ClusterVolumeSpec')) {
      throw notImplemented('cluster volumes are not supported: they require a storage plugin');
    }
    const name = body?.string('Name') ?? '';
    const driver = body?.string('Driver') ?? '';
    const labels = body?.stringMap('Labels') ?? {};
    refusePolicyLabels(labels);
    const volume = await volumes.create({
      ...(name ? { name } : {}),
      ...(driver ? { driver } : {}),
      labels,
      options: body?.stringMap('DriverOpts') ?? {},
    });
    await node.flushVolumes();
    return reply.code(201).send(withStatus(node, [volume], clock.now())[0]);
  });

  app.post('/volumes/prune', async (request) => {
    const filters = new Filters(request, ['all', 'label', 'label!']);
    // Before 1.42 there was no such filter, and all of them went.
    const all = filters.boolean('all') ?? isOlderThan('1.42', request);
    // A service's volume has no container between two tasks, or while it is scaled to zero.
    const claimed = new Set(all ? await node.claimedVolumes().catch(claimsUnknown) : []);
    // `system prune --volumes` sends no such filter, and its prompt does not mention kept copies.
    const kept = new Set(filters.boolean('all') ? [] : keptCopyNames(volumes));
    const { deleted, reclaimed } = await volumes.prune({
      all,
      selects: ({ labels, name }) =>
        !claimed.has(name) && !kept.has(name) && keepsLabels(filters, labels),
    });
    await node.flushVolumes();
    return { VolumesDeleted: deleted, SpaceReclaimed: reclaimed };
  });

  app.delete<ByName>('/volumes/:name', async (request, reply) => {
    await freeVolume(node, request.params.name, new Query(request).flag('force'));
    // The standby copy goes with its home, unless the managers know that the home was emptied.
    await volumes.stamps.checkFiles(request.params.name);
    await node.flushVolumes();
    await volumes.remove(request.params.name, new Query(request).flag('force'));
    await node.flushVolumes();
    return reply.code(204).send();
  });
};

function withStatus(node: SwarmNodeApi, volumes: readonly VolumeInfo[], now: number) {
  const { hostname } = node.systemInfo();
  const { nodeId } = node.state();
  return volumes.map((volume) => {
    const stamp = node.engine.volumes.stampOf(volume.name);
    if (!stamp) return volumeToApi(volume);
    const home =
      stamp.state === State.ACTIVE
        ? hostname
        : node.manager?.readLocal((tx) => homeOf(tx, nodeId, volume.name));
    const recorded = node.manager?.readLocal((tx) => recordedStatus(tx, nodeId, volume.name, now));
    return { ...volumeToApi(volume), Status: { ...volumeStatusToApi(stamp, home), ...recorded } };
  });
}

function claimsUnknown(error: unknown): never {
  const message = `cannot prune named volumes, since services may own them: ${errorMessage(error)}`;
  throw new SwarmError('SWM_UNAVAILABLE', message, {
    hint: 'Try again later, or remove volumes by name with "swarmctl volume rm".',
  });
}

/** The stale copies, and the replaced ones that no service has put to use. */
export function keptCopyNames(volumes: SwarmNodeApi['engine']['volumes']): string[] {
  return volumes
    .list()
    .map(({ name }) => name)
    .filter((name) => {
      const stamp = volumes.stampOf(name);
      return stamp && (isStale(stamp) || keptCopyOf(stamp));
    });
}

export function volumeToApi(volume: VolumeInfo) {
  return {
    CreatedAt: rfc3339(volume.createdAt),
    Driver: volume.driver,
    Labels: Object.keys(volume.labels).length > 0 ? volume.labels : null,
    Mountpoint: volume.mountpoint,
    Name: volume.name,
    Options: Object.keys(volume.options).length > 0 ? volume.options : null,
    Scope: 'local',
  };
}

function matches(filters: Filters, volume: VolumeInfo, dangling: boolean): boolean {
  return (
    filters.pattern('name', [volume.name]) &&
    filters.is('driver', volume.driver) &&
    filters.labels('label', volume.labels) &&
    (filters.boolean('dangling') ?? dangling) === dangling
  );
}

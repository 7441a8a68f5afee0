import type { FastifyRequest } from 'fastify';
import type { CachesPruned } from '../../../../common/api/data/storage.ts';
import { invalid } from '../../../../common/base/errors.ts';
import type { BuildCache, EngineApi } from '../../../../worker/index.ts';
import type { RouteGroup } from '../../components.ts';
import { containerSummary } from '../../convert/engine/container-summary.ts';
import { imageSummary, legacyImageSize } from '../../convert/engine/image.ts';
import { usageByType } from '../../convert/engine/usage-by-type.ts';
import { isOlderThan } from '../../http/api-version.ts';
import { Filters } from '../../http/filters.ts';
import { Query } from '../../http/query.ts';
import { rfc3339 } from '../../http/time.ts';
import { PRUNE_FILTERS } from '../../networks/prune.ts';
import { keptCopyNames, volumeToApi } from '../data/volumes.ts';

const TYPES = ['container', 'image', 'volume', 'build-cache'];

/** Counting is slow, so GET /system/df counts only what was asked for. */
export const diskUsageRoutes: RouteGroup = (app, { node, clock }) => {
  const { engine } = node;

  app.get('/system/df', async (request) => {
    const query = new Query(request);
    const types = query.strings('type');
    const unknown = types.find((type) => !TYPES.includes(type));
    if (unknown !== undefined) throw invalid(`unknown object type: ${unknown}`);
    const wants = (type: string) => types.length === 0 || types.includes(type);
    const [images, containers, volumes] = await Promise.all([
      wants('image') ? imageUsage(engine, request) : {},
      wants('container') ? containerUsage(engine, clock.now()) : {},
      wants('volume') ? volumeUsage(engine) : {},
    ]);
    const cache = wants('build-cache')
      ? {
          BuildCache: [
            ...buildCache('cache', await engine.builder.cache()),
            ...buildCache('buildkit', await engine.buildKit.cache()),
          ],
        }
      : {};
    const lists = { ...images, ...containers, ...volumes, ...cache };
    const storage = query.flag('storage')
      ? await engine.storage(keptCopyNames(engine.volumes))
      : {};
    if (isOlderThan('1.52', request)) return { ...lists, ...storage };
    const isVerbose = query.flag('verbose');
    // Only 1.52 has both forms.
    const hasLists = !isVerbose && isOlderThan('1.53', request);
    return { ...(hasLists ? lists : {}), ...usageByType(lists, isVerbose), ...storage };
  });

  app.post('/caches/prune', async (request): Promise<CachesPruned> => {
    const filters = new Filters(request, PRUNE_FILTERS);
    // Eviction cannot select by label or age, so any filter spares everything.
    const isFiltered = PRUNE_FILTERS.some((key) => filters.has(key));
    const SpaceReclaimed = isFiltered ? 0 : await engine.pruneCaches();
    const sizes = await Promise.all(
      keptCopyNames(engine.volumes).map((name) => engine.volumes.size(name)),
    );
    return {
      SpaceReclaimed,
      KeptCopiesSize: sizes.reduce((sum, size) => sum + Math.max(size, 0), 0),
    };
  });
};

/** A builder's whole cache is one record, since it is pruned as a whole. */
function buildCache(ID: string, { bytes, createdAt, usedAt }: BuildCache) {
  if (bytes === 0) return [];
  return [
    {
      ID,
      Type: 'regular',
      Description: 'cached layers of previous builds',
      InUse: false,
      Shared: false,
      Size: bytes,
      CreatedAt: rfc3339(createdAt),
      LastUsedAt: rfc3339(usedAt),
      UsageCount: 0,
    },
  ];
}

async function imageUsage(engine: EngineApi, request: FastifyRequest) {
  const { layers, shared } = await engine.images.diskUsage();
  const isOld = isOlderThan('1.44', request);
  return {
    LayersSize: layers,
    Images: (await engine.images.list()).map((image) => ({
      ...imageSummary(image, { containers: engine.list(), sharedSize: shared.get(image.id) }),
      ...(isOld ? legacyImageSize(image) : {}),
    })),
  };
}

async function containerUsage(engine: EngineApi, now: number) {
  const counted = engine.list().map(async (container) => ({
    ...containerSummary(container, now),
    ...(await engine.sizes(container.id)),
  }));
  return { Containers: await Promise.all(counted) };
}

async function volumeUsage({ volumes }: EngineApi) {
  const counted = volumes.list().map(async (volume) => ({
    ...volumeToApi(volume),
    UsageData: {
      RefCount: volumes.users(volume.name).length,
      Size: await volumes.size(volume.name),
    },
  }));
  return { Volumes: await Promise.all(counted) };
}

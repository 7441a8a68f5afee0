import type { RouteGroup } from '../components.ts';
import { buildOptionsFromApi } from '../convert/build-options.ts';
import { notImplemented } from '../http/errors.ts';
import { Filters } from '../http/filters.ts';
import { Query } from '../http/query.ts';
import { registryConfig } from '../http/registry-auth.ts';
import { clientSignal, progressReply } from '../http/stream-reply.ts';
import { keepsLabels, PRUNE_FILTERS, untilOf } from '../networks/prune.ts';

const KEPT_SPACE = ['keep-storage', 'reserved-space', 'max-used-space', 'min-free-space'];

/** Building as it was before BuildKit: the context is the body, what is printed the answer. */
export const buildRoutes: RouteGroup = (app, { clock, node }) => {
  const { builder } = node.engine;

  app.post('/build', async (request, reply) => {
    const query = new Query(request);
    const quiet = query.flag('q');
    const options = { ...buildOptionsFromApi(query), auth: registryConfig(request) };
    const signal = clientSignal(reply);
    return progressReply(reply, async (emit) => {
      const progress = quiet ? () => {} : emit;
      if (options.cacheFrom.length > 0) {
        progress({ stream: 'cachefrom: using the local build cache of this node\n' });
      }
      const { id, names } = await builder.build(request.raw, options, { progress, signal });
      if (quiet) return emit({ stream: `${id}\n` });
      emit({ aux: { ID: id } });
      emit({ stream: `Successfully built ${id.replace('sha256:', '').slice(0, 12)}\n` });
      for (const name of names) emit({ stream: `Successfully tagged ${name}\n` });
    });
  });

  app.post('/build/prune', async (request) => {
    const query = new Query(request);
    const kept = KEPT_SPACE.find((key) => query.integer(key));
    if (kept)
      throw notImplemented(`${kept} is not supported: the build cache can only be pruned entirely`);
    // Whether `all` is asked for or not: nothing refers to a part of the cache. It has no labels.
    const filters = new Filters(request, PRUNE_FILTERS);
    const until = untilOf(filters, clock.now()) ?? Number.POSITIVE_INFINITY;
    const matchesFilters = keepsLabels(filters, {}) && (await builder.cache()).usedAt <= until;
    return { CachesDeleted: [], SpaceReclaimed: matchesFilters ? await builder.prune() : 0 };
  });
};

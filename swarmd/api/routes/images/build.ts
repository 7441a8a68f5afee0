import type { FastifyRequest } from 'fastify';
import { invalid } from '../../../../common/base/errors.ts';
import type { MissingBlobs } from '../../../../common/docker/build/inputs.ts';
import type { RouteGroup } from '../../components.ts';
import { readBuildInputs } from '../../convert/engine/build-inputs.ts';
import { buildOptionsFromApi } from '../../convert/engine/build-options.ts';
import { notImplemented } from '../../http/errors.ts';
import { Filters } from '../../http/filters.ts';
import { Query } from '../../http/query.ts';
import { registryConfig } from '../../http/registry-auth.ts';
import { clientSignal, progressReply } from '../../http/stream-reply.ts';
import { hijack, splice, upgradeBody } from '../../http/upgrade.ts';
import { warnOfIgnoredFields } from '../../ignored-fields.ts';
import { keepsLabels, PRUNE_FILTERS, untilOf } from '../../networks/prune.ts';

const KEPT_SPACE = ['keep-storage', 'reserved-space', 'max-used-space', 'min-free-space'];

const GRPC = 'application/grpc';

/** Builds: the classic `POST /build`, and the two connections of buildx. */
export const buildRoutes: RouteGroup = (app, { clock, node }) => {
  const { builder, buildKit } = node.engine;

  app.post('/build', async (request, reply) => {
    const query = new Query(request);
    warnOfIgnoredFields(reply, 'POST /build');
    const quiet = query.flag('q');
    const options = { ...buildOptionsFromApi(query), auth: registryConfig(request) };
    const { inputs, tar } = await readBuildInputs(request.raw, query.integer('inputs'));
    const signal = clientSignal(reply);
    return progressReply(reply, async (emit) => {
      const progress = quiet ? () => {} : emit;
      if (options.cacheFrom.length > 0) {
        progress({ stream: 'cachefrom is ignored: builds use the local cache of this node\n' });
      }
      if (options.network === 'none' && options.extraHosts.length > 0) {
        progress({ stream: 'extrahosts is ignored: steps without a network get no /etc/hosts\n' });
      }
      const { id, names } = await builder.build(tar, options, { inputs, progress, signal });
      if (quiet) return emit({ stream: `${id}\n` });
      emit({ aux: { ID: id } });
      emit({ stream: `Successfully built ${id.replace('sha256:', '').slice(0, 12)}\n` });
      for (const name of names) emit({ stream: `Successfully tagged ${name}\n` });
    });
  });

  app.post(
    '/build/context',
    async ({ raw }): Promise<MissingBlobs> => ({ Missing: await builder.receiveContext(raw) }),
  );

  // The upgrade succeeds even without buildkitd. If it failed, buildx would build in a container,
  // keep the image there, and exit with 0.
  app.post('/grpc', async (request, reply) => {
    checkUpgrade(request);
    buildKit.serve(hijack(request, reply, GRPC, 'h2c'));
  });

  app.post('/session', async (request, reply) => {
    checkUpgrade(request);
    const session = await buildKit.session(request.raw.headersDistinct);
    await splice(hijack(request, reply, GRPC, 'h2c'), session);
  });

  app.post('/build/prune', async (request, reply) => {
    warnOfIgnoredFields(reply, 'POST /build/prune');
    const query = new Query(request);
    const kept = KEPT_SPACE.find((key) => query.integer(key));
    if (kept)
      throw notImplemented(`${kept} is not supported: the build cache can only be pruned entirely`);
    // The cache has no labels.
    const filters = new Filters(request, PRUNE_FILTERS);
    const until = untilOf(filters, clock.now()) ?? Number.POSITIVE_INFINITY;
    let SpaceReclaimed = 0;
    for (const one of keepsLabels(filters, {}) ? [builder, buildKit] : []) {
      if ((await one.cache()).usedAt <= until) SpaceReclaimed += await one.prune();
    }
    return { CachesDeleted: [], SpaceReclaimed };
  });
};

function checkUpgrade({ headers, raw }: FastifyRequest): void {
  if (headers.upgrade === 'h2c' && upgradeBody(raw)) return;
  const { upgrade = 'h2c' } = headers;
  const fault = upgrade === 'h2c' ? 'no upgrade in request' : `protocol ${upgrade} not supported`;
  throw invalid(`${fault}: send the headers "Connection: Upgrade" and "Upgrade: h2c"`);
}

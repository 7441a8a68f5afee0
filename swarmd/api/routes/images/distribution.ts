import type { DistributionInspect } from '../../../../common/api/docker/distribution.ts';
import { errorMessage, isSwarmError } from '../../../../common/base/errors.ts';
import type { RouteGroup } from '../../components.ts';
import { notFound, notFoundHandler } from '../../http/errors.ts';
import type { ByWildcard } from '../../http/params.ts';
import { Query } from '../../http/query.ts';
import { registryAuth } from '../../http/registry-auth.ts';
import type { SwarmNodeApi } from '../../node-api.ts';
import { runningDigest } from '../services/running-digest.ts';

type Distribution = Awaited<ReturnType<SwarmNodeApi['engine']['images']['distribution']>>;

/** How clients pin a service's image to its digest. With `local`, the registry is not asked. */
export const distributionRoutes: RouteGroup = (app, { node }) => {
  app.get<ByWildcard>('/distribution/*', async (request, reply) => {
    const path = request.params['*'];
    if (!path.endsWith('/json')) return notFoundHandler(request, reply);
    const name = path.slice(0, -'/json'.length);
    const { images } = node.engine;
    if (new Query(request).flag('local')) {
      const local = await images.localDistribution(name);
      if (!local) throw notFound(`No such image: ${name}`);
      return inspectOf(local);
    }
    return images
      .distribution(name, registryAuth(request))
      .then(inspectOf, (error: unknown) => withoutRegistry(node, name, error));
  });
};

/** After an error the Docker CLI would drop the digest, and so replace the service's tasks. */
async function withoutRegistry(
  node: SwarmNodeApi,
  name: string,
  error: unknown,
): Promise<DistributionInspect> {
  const local = await node.engine.images.localDistribution(name);
  const isRefused = isSwarmError(
    error,
    'SWM_NOT_FOUND',
    'SWM_UNAUTHENTICATED',
    'SWM_PERMISSION_DENIED',
  );
  // A user built, loaded or pulled it here to deploy it, and the other nodes get it from this one.
  if (local?.origin === 'local' || (local?.origin === 'pulled' && isRefused))
    return inspectOf(local);
  const running = node.manager?.readLocal((tx) => runningDigest(tx.all('task'), name));
  const known = running ?? (local && inspectOf(local));
  if (!known) throw error;
  const { Descriptor } = local?.digest === known.Descriptor.digest ? inspectOf(local) : known;
  return { ...known, Descriptor, RegistryError: errorMessage(error) };
}

function inspectOf({ mediaType, digest, size, platforms }: Distribution): DistributionInspect {
  return {
    Descriptor: { mediaType, digest, size },
    Platforms: platforms.length > 0 ? platforms : null,
  };
}

import type { RouteGroup } from '../components.ts';
import type { ByWildcard } from '../http/params.ts';
import { registryAuth } from '../http/registry-auth.ts';
import { notFoundHandler } from '../not-found.ts';

/**
 * What a registry has under a name: how clients pin a service's image to its digest. An image that only
 * this node has is pinned as well: the other nodes get it from here.
 */
export const distributionRoutes: RouteGroup = (app, { node }) => {
  app.get<ByWildcard>('/distribution/*', async (request, reply) => {
    const path = request.params['*'];
    if (!path.endsWith('/json')) return notFoundHandler(request, reply);
    const name = path.slice(0, -'/json'.length);
    const auth = registryAuth(request);
    const found = await node.engine.images.distribution(name, auth, { orHeld: true });
    const { mediaType, digest, size, platforms } = found;
    return {
      Descriptor: { mediaType, digest, size },
      Platforms: platforms.length > 0 ? platforms : null,
    };
  });
};

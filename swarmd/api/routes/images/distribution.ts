import { deferred } from '../../../../common/async/deferred.ts';
import { callerOf } from '../../access/caller.ts';
import type { RouteGroup } from '../../components.ts';
import { notFound, notFoundHandler } from '../../http/errors.ts';
import type { ByWildcard } from '../../http/params.ts';
import { Query } from '../../http/query.ts';
import { registryAuth } from '../../http/registry-auth.ts';
import { inspectOf, ownVersions } from './own-versions.ts';

/** How clients pin a service's image to its digest. With `local`, the registry is not asked. */
export const distributionRoutes: RouteGroup = (app, components) => {
  const { node } = components;
  app.get<ByWildcard>('/distribution/*', async (request, reply) => {
    const path = request.params['*'];
    if (!path.endsWith('/json')) return notFoundHandler(request, reply);
    const name = path.slice(0, -'/json'.length);
    const { images } = node.engine;
    const query = new Query(request);
    if (query.flag('local')) {
      // The history includes lookups with other users' logins.
      if (query.flag('versions') && callerOf(request.raw)?.Role === 'admin')
        return { Versions: await ownVersions(node, name) };
      const local = await images.localDistribution(name);
      if (!local) throw notFound(`No such image: ${name}`);
      return inspectOf(local);
    }
    const overdue = deferred<never>();
    const asked = images.distribution(name, registryAuth(request), overdue.reject).then(inspectOf);
    return Promise.race([asked, overdue.promise]).catch(async (error: unknown) => {
      const { lastKnown } = await import('./last-known.ts');
      return (await lastKnown(components, request, name, error)) ?? asked;
    });
  });
};

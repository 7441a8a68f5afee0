import type { Site } from '../../../../common/api/health/site.ts';
import { invalid } from '../../../../common/base/errors.ts';
import { checkSite, mountersOf } from '../../../../manager/index.ts';
import type { RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import { requireManager } from '../../guards.ts';
import { notFound } from '../../http/errors.ts';
import { Query } from '../../http/query.ts';
import { clientSignal } from '../../http/stream-reply.ts';
import { lookUp } from '../../lookup.ts';

export const siteCheckRoutes: RouteGroup = (app, { node, clock }) => {
  // Not of Docker's API: whether routes answer as well as they did.
  app.get('/site', async (request, reply): Promise<Site> => {
    const manager = requireManager(node);
    const query = new Query(request);
    const [stacks, refs] = [query.strings('stack'), query.strings('service')];
    const [volumes, nodeRef] = [query.strings('volume'), query.string('node')];
    if (stacks.length + refs.length + volumes.length === 0 && !nodeRef)
      throw invalid('name a stack, a service, a volume or a node');
    const services = await manager.read((tx) => {
      const missing = stacks.find((stack) => tx.find('service', { stack }).length === 0);
      if (missing !== undefined) throw notFound(`stack ${missing} not found`);
      const mounters = volumes.length > 0 ? mountersOf(tx, volumes) : [];
      const hosted = nodeRef ? tx.find('task', { nodeId: lookUp(tx, 'node', nodeRef).id }) : [];
      const users = [...mounters.map(({ task }) => task), ...hosted].flatMap(
        ({ serviceId }) => tx.get('service', serviceId) ?? [],
      );
      return [...new Set([...refs.map((ref) => lookUp(tx, 'service', ref)), ...users])];
    });
    return checkSite(
      {
        clock,
        view: (read) => manager.readLocal(read),
        probeSite: (message) => controlFor(manager, request).probeSite(message),
      },
      {
        stacks,
        services,
        recovered: query.strings('recovered'),
        waits: query.flag('wait'),
        hearsClients: query.flag('clients'),
      },
      clientSignal(reply),
    );
  });
};

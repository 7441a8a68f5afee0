import type { ServiceMetrics } from '../../../../common/api/workloads/service-metrics.ts';
import type { RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import { serviceMetricsToApi } from '../../convert/services/service-metrics.ts';
import { requireManager } from '../../guards.ts';
import type { ById } from '../../http/params.ts';
import { Query } from '../../http/query.ts';
import { lookUp } from '../../lookup.ts';

export const serviceMetricsRoutes: RouteGroup = (app, { node }) => {
  app.get<ById>('/services/:id/metrics', async (request): Promise<ServiceMetrics> => {
    const manager = requireManager(node);
    const query = new Query(request);
    const omitsSeries = query.string('series') !== '' && !query.flag('series');
    const { id: serviceId } = await manager.read((tx) => lookUp(tx, 'service', request.params.id));
    return serviceMetricsToApi(
      serviceId,
      await controlFor(manager, request).serviceMetrics({ serviceId, omitsSeries }),
    );
  });
};

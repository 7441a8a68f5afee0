import type { FastifyInstance } from 'fastify';
import type { NodeReading, NodeUsage } from '../../../common/api/health/usage.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { type ClusterRouteComponents, contentOf } from '../../node-rpc/call-route.ts';
import { ClusterCall } from '../../node-rpc/cluster-call.ts';
import { USAGE_PATH } from '../../node-rpc/protocol.ts';

/** Serves the resource usage of all nodes and their containers. */
export function usageRoutes(app: FastifyInstance, components: ClusterRouteComponents): void {
  app.get(USAGE_PATH, async (request): Promise<{ nodes: NodeReading[] }> => {
    const call = new ClusterCall(components, request);
    const readings = call.nodes.map(async (node) => {
      const { id, name } = node;
      try {
        const usage = contentOf<NodeUsage>(await call.ask(node, { path: USAGE_PATH }));
        return { id, name, usage };
      } catch (error) {
        return { id, name, error: errorMessage(error).replaceAll(id, name) };
      }
    });
    return { nodes: await Promise.all(readings) };
  });
}

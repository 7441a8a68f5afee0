import type { FastifyInstance } from 'fastify';
import { EVENT_HISTORY } from '../../api/events/event-hub.ts';
import { EventStream } from '../../api/events/event-stream.ts';
import { Filters } from '../../api/http/filters.ts';
import { Query } from '../../api/http/query.ts';
import { parseTime } from '../../api/http/time.ts';
import { EVENT_FILTERS } from '../../api/routes/system/events.ts';
import type { ClusterRouteComponents } from '../../node-rpc/call-route.ts';
import { ClusterCall } from '../../node-rpc/cluster-call.ts';
import { queryOf } from '../../node-rpc/paths.ts';
import { EventStreams } from '../merge/event-streams.ts';

export function eventRoutes(app: FastifyInstance, components: ClusterRouteComponents): void {
  app.get('/events', async (request, reply) => {
    const call = () => new ClusterCall(components, request);
    const { nodes } = call();
    // Validate here, or each node would report the same error.
    const filters = new Filters(request, EVENT_FILTERS);
    const query = new Query(request);
    for (const key of ['since', 'until']) parseTime(query.string(key), components.clock.now());
    const output = new EventStream(reply, { replayed: nodes.length * EVENT_HISTORY });
    const streams = new EventStreams(components, {
      call,
      filters,
      query: queryOf(request),
      output,
    });
    await streams.run().catch(() => undefined);
    output.end();
  });
}

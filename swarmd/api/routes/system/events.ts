import { once } from 'node:events';
import type { RouteGroup } from '../../components.ts';
import { eventToApi, matchesEvent } from '../../events/event.ts';
import type { ApiEvent } from '../../events/event-hub.ts';
import { EventStream } from '../../events/event-stream.ts';
import { Filters } from '../../http/filters.ts';
import { Query } from '../../http/query.ts';
import { parseTime } from '../../http/time.ts';

export const EVENT_FILTERS = [
  'config',
  'container',
  'daemon',
  'event',
  'image',
  'label',
  'network',
  'node',
  'plugin',
  'scope',
  'secret',
  'service',
  'type',
  'volume',
];

export const eventRoutes: RouteGroup = (app, { events, clock }) => {
  app.get('/events', async (request, reply) => {
    const query = new Query(request);
    const filters = new Filters(request, EVENT_FILTERS);
    const now = clock.now();
    const since = parseTime(query.string('since'), now);
    const until = parseTime(query.string('until'), now);
    const stream = new EventStream(reply);
    const send = (event: ApiEvent) => {
      if (matchesEvent(filters, event)) stream.send(eventToApi(event));
    };
    for (const event of since === undefined ? [] : events.past(since, until ?? now)) send(event);
    if (until !== undefined && until <= now) stream.end();
    if (stream.signal.aborted) return;
    const unsubscribe = events.subscribe(send);
    const timer = until === undefined ? undefined : clock.setTimer(until - now, () => stream.end());
    await once(stream.signal, 'abort');
    unsubscribe();
    timer?.cancel();
  });
};

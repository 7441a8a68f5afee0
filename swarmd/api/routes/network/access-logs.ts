import { type Pacing, TimeSlices } from '../../../../common/async/time-slices.ts';
import { ROUTE_LIMITS } from '../../../../common/limits/routes.ts';
import { restrictedAccess } from '../../access/access.ts';
import type { RouteGroup } from '../../components.ts';
import { AccessLogs } from '../../entry/access-logs.ts';
import { logScope } from '../../entry/log-scope.ts';
import { listEntryNodes, localProxies } from '../../entry/proxies.ts';
import { EventStream } from '../../events/event-stream.ts';
import { requireManager } from '../../guards.ts';
import { Query } from '../../http/query.ts';
import { clientSignal, streamReply } from '../../http/stream-reply.ts';
import { setWarnings } from '../../http/warnings.ts';

const DEFAULT_TAIL = 100;

export const accessLogRoutes: RouteGroup = (app, components) => {
  const { node } = components;

  app.get('/routes/logs', async (request, reply) => {
    const query = new Query(request);
    const [tail, follow] = [readTail(query), query.flag('follow')];
    const scope = await requireManager(node).readLatest((tx) =>
      logScope(tx, query.string('route'), restrictedAccess(request)?.caller),
    );
    const sources = {
      ...components,
      nodes: () => requireManager(node).readLocal(listEntryNodes),
      proxies: () => components.entryProxies?.(request) ?? localProxies(node),
    };
    // When following, this pass only finds the unreachable nodes, while headers can still be set.
    const logs = new AccessLogs(
      { ...sources, signal: clientSignal(reply) },
      scope,
      follow ? 0 : tail,
    );
    const { entries, failures } = await logs.recent();
    setWarnings(
      reply,
      Array.from(
        failures,
        ([{ name }, reason]) => `the access log of node ${name} is missing: ${reason}`,
      ),
    );
    if (!follow) return streamReply(reply, 'application/json', jsonLines(components, entries));
    const stream = new EventStream(reply, { replayed: tail });
    await new AccessLogs({ ...sources, signal: stream.signal }, scope, tail)
      .follow((entry) => stream.send(entry))
      .catch(() => stream.end('this node is no longer a manager'));
  });
};

function readTail(query: Query): number {
  if (query.string('tail') === 'all') return ROUTE_LIMITS.logTail.max;
  return query.count('tail', ROUTE_LIMITS.logTail, DEFAULT_TAIL);
}

async function* jsonLines(pacing: Pacing, entries: readonly object[]): AsyncGenerator<string> {
  const slices = new TimeSlices(pacing, 'api: access logs');
  for (const entry of entries) {
    yield `${JSON.stringify(entry)}\n`;
    if (slices.isUsedUp) await slices.next();
  }
}

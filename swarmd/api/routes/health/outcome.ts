import type { Outcome, OutcomeQuery } from '../../../../common/api/health/outcome.ts';
import { invalid } from '../../../../common/base/errors.ts';
import { FINDING_LIMITS } from '../../../../common/limits/findings.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { outcomeOf, type ReadTx } from '../../../../manager/index.ts';
import type { RouteGroup } from '../../components.ts';
import { requireManager } from '../../guards.ts';
import { Query } from '../../http/query.ts';

export const outcomeRoutes: RouteGroup = (app, { node, clock, yieldTurn }) => {
  // Not of Docker's API: whether a change is over. A stale store could call it over too early.
  app.get('/outcome', async (request): Promise<Outcome> => {
    const manager = requireManager(node);
    const query = readQuery(new Query(request));
    await manager.read(() => undefined);
    const view = <T>(read: (tx: ReadTx) => T) => manager.readLocal(read);
    const raft = { hasLeader: true, members: manager.members() };
    return outcomeOf({ clock, yieldTurn, view, raft }, query);
  });
};

function readQuery(query: Query): OutcomeQuery {
  const services = query.strings('service');
  checkLimit(FINDING_LIMITS.outcomeServices, 'service', services.length);
  const since = query.string('since') || undefined;
  if (since && since !== 'now' && !(/^\d{4}-\d\d-\d\dT/.test(since) && Date.parse(since) >= 0))
    throw invalid(`invalid value for since: expected an RFC 3339 time or "now", found "${since}"`);
  const stableMs = query.integer('stableMs');
  if (stableMs !== undefined && stableMs < 0)
    throw invalid(`invalid value for stableMs: ${stableMs} is negative`);
  return {
    stack: query.string('stack'),
    services,
    release: query.flag('release'),
    since,
    stableMs,
  };
}

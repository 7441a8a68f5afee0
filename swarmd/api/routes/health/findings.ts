import type { FastifyReply, FastifyRequest } from 'fastify';
import { isAllowed } from '../../../../common/api/access/roles.ts';
import {
  type Diagnosis,
  OBJECT_TYPES,
  type ObjectType,
} from '../../../../common/api/health/findings.ts';
import type { ApiRoute } from '../../../../common/api/routes.ts';
import type { Clock } from '../../../../common/async/clock.ts';
import { TimeSlices } from '../../../../common/async/time-slices.ts';
import { invalid, isSwarmError } from '../../../../common/base/errors.ts';
import { FINDING_LIMITS } from '../../../../common/limits/findings.ts';
import { ROUTE_LIMITS } from '../../../../common/limits/routes.ts';
import {
  diagnose,
  electionMultiplier,
  type ManagerApi,
  probedServices,
  type ReadTx,
  resolveTarget,
} from '../../../../manager/index.ts';
import type { SiteAnswer } from '../../../../proto/gen/swarm/stacks.ts';
import { callerOf, clientRequestOf } from '../../access/caller.ts';
import type { ApiComponents, RouteGroup } from '../../components.ts';
import { controlFor } from '../../control.ts';
import { withNodes } from '../../entry/node-stats.ts';
import { localProxies } from '../../entry/proxies.ts';
import { listRoutes } from '../../entry/route-list.ts';
import { catchUp, requireManager } from '../../guards.ts';
import { Query } from '../../http/query.ts';
import { clientSignal } from '../../http/stream-reply.ts';
import { withLogs } from './finding-logs.ts';
import { hostLookup } from './host-lookup.ts';

/** Longer than an election, and shorter than other reads wait for a leader. */
function leaderTimeoutMs(manager: ManagerApi): number {
  return 3_000 + 2_000 * electionMultiplier(manager.readLocal((tx) => tx.count('node')));
}

export const findingRoutes: RouteGroup = (app, components) => {
  const { node, clock, yieldTurn } = components;
  const lookUp = hostLookup(clock);

  // Not of Docker's API: what is wrong with one object or the whole swarm. Works without a quorum.
  app.get('/findings', async (request, reply): Promise<Diagnosis> => {
    const manager = requireManager(node);
    const query = new Query(request);
    const [ref, type] = [query.string('object'), readType(query)];
    const lines = query.count('tail', FINDING_LIMITS.logLines);
    const raft = {
      hasLeader: await hasLeader(manager, clock),
      members: manager.members(),
      storageFault: manager.storageFault,
    };
    const view = <T>(read: (tx: ReadTx) => T) => manager.readLocal(read);
    const target = ref ? view((tx) => resolveTarget(tx, ref, type)) : undefined;
    const caller = callerOf(clientRequestOf(request.raw));
    const isProbing = query.flag('probe') && raft.hasLeader && !raft.storageFault;
    const serviceIds = isProbing ? view((tx) => probedServices(tx, target)) : [];
    const answers = await siteAnswers(manager, request, serviceIds);
    const diagnosis = await diagnose({ clock, yieldTurn, view, raft, answers }, target, {
      lookUp,
      mayLookUpSubdomains: caller !== undefined && isAllowed(caller, 'admin', undefined),
      liveRoutes: (host) => liveRoutes(components, reply, host),
    });
    // The leader relays logs.
    const isRelayed = raft.hasLeader && (raft.storageFault?.stage ?? 'refusing') === 'refusing';
    if (lines === 0 || !isRelayed) return diagnosis;
    return {
      ...diagnosis,
      findings: await withLogs({ manager, clock }, diagnosis.findings, lines),
    };
  });
};

/** The other findings must not depend on a leader that has just failed. */
async function siteAnswers(
  manager: ManagerApi,
  request: FastifyRequest,
  serviceIds: string[],
): Promise<readonly SiteAnswer[]> {
  if (serviceIds.length === 0) return [];
  try {
    return (await controlFor(manager, request).probeSite({ serviceIds, keepsWorst: false }))
      .answers;
  } catch (error) {
    if (isSwarmError(error) && error.httpStatus >= 503) return [];
    throw error;
  }
}

/** A linearizable read, after which the local store is current. */
async function hasLeader(manager: ManagerApi, clock: Clock): Promise<boolean> {
  try {
    await catchUp(manager, clock, leaderTimeoutMs(manager));
    return true;
  } catch (error) {
    if (isSwarmError(error, 'SWM_NO_LEADER') || manager.storageFault) return false;
    throw error;
  }
}

/** As `GET /routes?nodes=1`, with as many of the host's routes as its limit allows. */
async function liveRoutes(
  components: ApiComponents,
  reply: FastifyReply,
  host: string,
): Promise<ApiRoute[]> {
  const { node, clock } = components;
  const tx = requireManager(node).readLocal((committed) => committed);
  const steps = listRoutes(tx, new Date(clock.now()), ({ route }) => route.host === host);
  const routes = await new TimeSlices(components, 'findings: routes').run(steps);
  const queried = routes.slice(0, ROUTE_LIMITS.nodeRows.max / tx.count('node'));
  const proxies = components.entryProxies?.(reply.request) ?? localProxies(node);
  return withNodes({ ...components, proxies, signal: clientSignal(reply) }, tx, queried);
}

function readType(query: Query): ObjectType | undefined {
  const text = query.string('type');
  if (text === '') return undefined;
  const type = OBJECT_TYPES.find((known) => known === text);
  if (!type) throw invalid(`invalid type "${text}": expected ${OBJECT_TYPES.join(', ')}`);
  if (!query.string('object')) throw invalid(`a type needs the name or ID of a ${type}`);
  return type;
}

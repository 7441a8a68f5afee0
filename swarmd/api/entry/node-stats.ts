import type { ApiRoute, ApiRouteNode } from '../../../common/api/routes.ts';
import { type Pacing, TimeSlices } from '../../../common/async/time-slices.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import {
  certificateStatus,
  entryListenersOf,
  isSleeping,
  type ReadTx,
} from '../../../manager/index.ts';
import type { RouteStats } from '../../../netdriver/index.ts';
import {
  type EntryNode,
  type EntryProxies,
  listEntryNodes,
  listenersKey,
  queryNodes,
} from './proxies.ts';

interface Components extends Pacing {
  readonly proxies: EntryProxies;
  readonly signal?: AbortSignal;
}

/** A node that cannot be queried has no state, and leaves that of the route as it is. */
interface NodeState {
  readonly state?: ApiRoute['State'];
  readonly error: string;
}

interface NodeReport {
  readonly error: string;
  readonly hasCurrentSettings: boolean;
  readonly stats: ReadonlyMap<string, RouteStats>;
}

interface NodeRoute extends NodeState {
  readonly node: EntryNode;
  readonly stats: RouteStats | undefined;
}

/** Adds what the entry nodes report of each route. */
export async function withNodes(
  components: Components,
  tx: ReadTx,
  routes: readonly ApiRoute[],
): Promise<ApiRoute[]> {
  if (routes.length === 0) return [];
  const nodes = listEntryNodes(tx);
  checkLimit(ROUTE_LIMITS.nodeRows, 'nodes', nodes.length * routes.length);
  const hosts = [...new Set(routes.map(({ Host }) => Host))];
  const listeners = listenersKey(entryListenersOf(tx));
  const reports = new Map<EntryNode, NodeReport>();
  const failures = await queryNodes(components, nodes, async (node, signal) => {
    const report = await components.proxies.report(node.id, hosts, signal);
    reports.set(node, {
      error: report.error,
      hasCurrentSettings: report.listeners === listeners,
      stats: new Map(report.routes.map((stats) => [stats.route, stats])),
    });
  });
  const slices = new TimeSlices(components, 'api: routes of entry nodes');
  const now = new Date(components.clock.now());
  const result: ApiRoute[] = [];
  for (const route of routes) {
    const serial = certificateStatus(tx, route.Host, now)?.Serial ?? '';
    const service = tx.get('service', route.ServiceID);
    // A redirect has no port.
    const needsBackend = route.Port !== 0 && !(service && isSleeping(service));
    const rows = nodes.map((node): NodeRoute => {
      const report = reports.get(node);
      const stats = report?.stats.get(route.Name);
      if (!report) return { node, stats, error: `cannot query the node: ${failures.get(node)}` };
      if (report.error) return { node, stats, state: 'failing', error: report.error };
      if (stats && !report.hasCurrentSettings)
        return { node, stats, state: 'pending', error: 'the changed settings are not loaded yet' };
      return { node, stats, ...loadedState(route, serial, needsBackend, stats) };
    });
    const overall = recoveryState(tx, route, rows) ?? overallState(route, rows);
    result.push({ ...route, ...overall, Nodes: rows.map(nodeToApi) });
    if (slices.isUsedUp) await slices.next();
  }
  return result;
}

function loadedState(
  route: ApiRoute,
  serial: string,
  needsBackend: boolean,
  stats: RouteStats | undefined,
): NodeState {
  const pending = (error: string): NodeState => ({ state: 'pending', error });
  if (stats?.serviceId !== route.ServiceID) return pending('the route is not loaded yet');
  if (stats.error) return { state: 'failing', error: stats.error };
  // A node has the resolved TLS mode, which the stored route may omit, and no check path.
  const options = (spec: string) =>
    spec.replace(`,tls=${route.TLS}`, '').replace(/,check=[^,]*/, '');
  if (options(stats.spec) !== options(route.Spec))
    return pending('the changed route is not loaded yet');
  const digits = (hex: string) => hex.toLowerCase().replace(/^0+/, '');
  if (route.TLS !== 'off' && (!serial || digits(serial) !== digits(stats.certificateSerial)))
    return pending('the current certificate is not loaded yet');
  if (needsBackend && stats.backends === 0) return pending('the route has no backend yet');
  return { state: 'serving', error: '' };
}

/** A stored failure outlasts its fix by a heartbeat, and must not fail the command that fixed it. */
function recoveryState(
  tx: ReadTx,
  route: ApiRoute,
  rows: readonly NodeRoute[],
): Partial<ApiRoute> | undefined {
  if (route.State !== 'failing' || rows.some(({ state }) => state === 'failing')) return undefined;
  const row = rows.find(({ node, state }) => {
    const stored = state && tx.get('node', node.id);
    return (
      stored?.proxyError || stored?.refusedRoutes?.routes.some(({ name }) => name === route.Name)
    );
  });
  return row && { State: 'pending', Message: `entry node ${row.node.name} is recovering` };
}

/** The worst state wins. Among equals the store's does, because it knows the cause. */
function overallState(route: ApiRoute, rows: readonly NodeRoute[]): Partial<ApiRoute> {
  for (const State of ['failing', 'pending'] as const) {
    if (route.State === State) break;
    const row = rows.find(({ state }) => state === State);
    if (row) return { State, Message: `entry node ${row.node.name}: ${row.error}` };
  }
  return {};
}

function nodeToApi({ node, error, stats }: NodeRoute): ApiRouteNode {
  return {
    NodeID: node.id,
    NodeName: node.name,
    Error: error,
    Backends: stats?.backends ?? 0,
    Requests: stats?.requests ?? 0,
    Responses: stats?.responses ?? {},
    LatencyMs: stats?.latencyMs ?? 0,
  };
}

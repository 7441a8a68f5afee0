import { setMaxListeners } from 'node:events';
import type { FastifyRequest } from 'fastify';
import type { Clock } from '../../../common/async/clock.ts';
import { deadline, within } from '../../../common/async/deadline.ts';
import { Semaphore } from '../../../common/async/semaphore.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import { entryNodes, nodeName, type ReadTx } from '../../../manager/index.ts';
import type {
  AccessLogEntry,
  AccessLogQuery,
  EntryProxy,
  RouteStats,
} from '../../../netdriver/index.ts';
import { EntryListeners } from '../../../proto/gen/swarm/routes.ts';
import { NodeState } from '../../../proto/gen/swarm/types.ts';
import type { SwarmNodeApi } from '../node-api.ts';

export interface ProxyReport {
  /** Why the node serves no route; empty if it does. */
  readonly error: string;
  /** The loaded listener settings: see `listenersKey`. */
  readonly listeners: string;
  readonly routes: readonly RouteStats[];
}

/** The proxies of all nodes. Both methods throw if the node is unreachable. */
export interface EntryProxies {
  report(nodeId: string, hosts: readonly string[], signal: AbortSignal): Promise<ProxyReport>;
  logs(nodeId: string, query: AccessLogQuery, signal: AbortSignal): AsyncIterable<AccessLogEntry>;
}

/** Returns undefined without the cluster API. */
export type FindProxies = (request: FastifyRequest) => EntryProxies | undefined;

export interface EntryNode {
  readonly id: string;
  readonly name: string;
  readonly isDown: boolean;
}

export function listEntryNodes(tx: ReadTx): EntryNode[] {
  return entryNodes(tx)
    .map(({ id, status }) => ({
      id,
      name: nodeName(tx, id),
      isDown: status?.state === NodeState.DOWN,
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

export async function proxyReport(
  proxy: EntryProxy,
  hosts: readonly string[],
): Promise<ProxyReport> {
  const wanted = new Set<string | undefined>(hosts);
  const routes = (await proxy.stats()).filter(({ route }) => wanted.has(route.split('/', 1)[0]));
  return { error: proxy.error() ?? '', listeners: listenersKey(proxy.listeners()), routes };
}

/** Equal for equal settings. */
export function listenersKey(listeners = EntryListeners.create()): string {
  return Buffer.from(EntryListeners.encode(listeners).finish()).toString('base64');
}

/** Without the cluster API, a manager reaches only its own proxy. */
export function localProxies(node: SwarmNodeApi): EntryProxies {
  const proxyOf = (nodeId: string): EntryProxy => {
    if (nodeId === node.state().nodeId) return node.netdriver.proxy;
    throw new Error('this manager runs with --cluster-api=false');
  };
  return {
    report: async (nodeId, hosts) => proxyReport(proxyOf(nodeId), hosts),
    logs: (nodeId, query, signal) => proxyOf(nodeId).logs(query, signal),
  };
}

/** Runs `query` for each node, with bounded concurrency and time. Resolves with the failures. */
export async function queryNodes(
  { clock, signal }: { readonly clock: Clock; readonly signal?: AbortSignal },
  nodes: readonly EntryNode[],
  query: (node: EntryNode, signal: AbortSignal) => Promise<void>,
): Promise<Map<EntryNode, string>> {
  const { queriedNodes, nodeTimeout, queryTimeout } = ROUTE_LIMITS;
  const slots = new Semaphore(queriedNodes.max);
  const total = deadline(clock, queryTimeout.max * 1_000, signal);
  setMaxListeners(0, total.signal);
  const limit = {
    ms: nodeTimeout.max * 1_000,
    late: () => new Error('it is not responding'),
    signal: total.signal,
  };
  const failures = new Map<EntryNode, string>();
  const attempt = async (node: EntryNode): Promise<void> => {
    try {
      if (node.isDown) throw new Error('it is down');
      await slots.run(() => within(clock, limit, (timeout) => query(node, timeout)));
    } catch (error) {
      failures.set(node, errorMessage(error).replaceAll(node.id, node.name));
    }
  };
  await Promise.all(nodes.map(attempt));
  total.cancel();
  return failures;
}

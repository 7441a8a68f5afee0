import { isIpv4 } from '../../../common/net/ipv4.ts';
import type { TrafficSplit } from '../../../proto/gen/swarm/canary.ts';
import type { HostRoute } from '../../../proto/gen/swarm/routes.ts';
import type { Backend, KnownTask, Server } from './types.ts';
import { isId, isPort } from './validate.ts';

/**
 * A POST cannot be retried if the task closes an idle connection just as it is reused. So HAProxy
 * closes first: this half-life is far below the keep-alive timeouts of common servers.
 * HAProxy 2.6 gives a server that is added at runtime no pool by default.
 */
const POOL = 'pool-max-conn -1 pool-purge-delay 50ms';

/** Passive: every entry node has every task, so frequent checks start only after a failed connection. */
const HEALTH_CHECK =
  'check inter 1h fastinter 500ms downinter 500ms rise 1 fall 2 observe layer4 error-limit 1 on-error sudden-death';

export function activeSplit({ split, canaryHeader }: HostRoute): TrafficSplit | undefined {
  return canaryHeader && !split?.isPromoted ? split : undefined;
}

/** The servers that get new requests, given the tasks of the backend's service. */
export function serversOf({ error, role, source }: Backend, tasks: readonly KnownTask[]): Server[] {
  const { route, previousPort, holdsRequests } = source;
  if (error || !route || route.redirect) return [];
  const byVersion: Record<Version, Map<string, Server>> = {
    stable: new Map(),
    canary: new Map(),
    unnamed: new Map(),
  };
  for (const task of tasks) {
    const { taskId, address, ports, isReady, isStarting } = task;
    const port = ports.get(route.port) ?? ports.get(previousPort) ?? 0;
    if (!isReady || !isPort(port) || !isIpv4(address) || !isId(taskId)) continue;
    if (isStarting && holdsRequests) continue;
    const name = `${taskId}:${address}:${port}`;
    byVersion[versionOf(task, source)].set(name, { name, address: `${address}:${port}` });
  }
  const { stable, canary, unnamed } = byVersion;
  const main = stable.size + canary.size > 0 ? stable : unnamed;
  return [...(role === 'canary' ? [] : main.values()), ...(role === 'main' ? [] : canary.values())];
}

/** `unnamed`: its canary has failed, or is not in the route table yet. */
type Version = 'stable' | 'canary' | 'unnamed';

function versionOf({ canaryId, formerCanaryId }: KnownTask, source: HostRoute): Version {
  const split = activeSplit(source);
  if (split && split.canaryId === (canaryId || formerCanaryId)) return 'canary';
  return !canaryId || canaryId === source.split?.canaryId ? 'stable' : 'unnamed';
}

/** The inverse of a server's name; undefined for other names, such as `<NOSRV>`. */
export function parseServerName(name: string): (Server & { taskId: string }) | undefined {
  const [, taskId, address] = /^([\w.-]+):([\d.]+:\d+)$/.exec(name) ?? [];
  return taskId && address ? { name, taskId, address } : undefined;
}

/** What follows a server's name. Servers added at runtime ignore `default-server`. */
export function serverArguments(backend: Backend, server: Server, isChecked: boolean): string {
  const protocol = backend.source.route?.h2c ? ' proto h2' : '';
  return `${server.address}${protocol} ${POOL}${isChecked ? ` ${HEALTH_CHECK}` : ''}`;
}

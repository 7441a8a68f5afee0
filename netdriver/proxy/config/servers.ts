import { pathRulesKey } from '../../../common/edge/routes/target.ts';
import { isIpv4 } from '../../../common/net/ipv4.ts';
import { isPort } from '../../../common/net/port.ts';
import type { TrafficSplit } from '../../../proto/gen/swarm/canary.ts';
import type { HostRoute } from '../../../proto/gen/swarm/routes.ts';
import { targetOfTask, targetsOf } from './targets.ts';
import type { Backend, KnownTask, Server } from './types.ts';
import { isId } from './validate.ts';

/**
 * A POST cannot be retried if the task closes an idle connection just as it is reused. So HAProxy
 * closes first: this half-life is far below the keep-alive timeouts of common servers.
 * HAProxy 2.6 gives a server that is added at runtime no pool by default.
 */
const POOL = 'pool-max-conn -1 pool-purge-delay 50ms';

/** Passive: every entry node has every task, so frequent checks start only after a failed connection. */
const HEALTH_CHECK =
  'check inter 1h fastinter 500ms downinter 500ms rise 1 fall 2 observe layer4 error-limit 1 on-error sudden-death';

/** A task's certificate is not verified: the ingress network already ties an address to its task. */
const PROTOCOL_ARGUMENTS: Readonly<Record<string, string>> = {
  h2c: ' proto h2',
  https: ' ssl verify none alpn h2,http/1.1 sni req.hdr(host),field(1,:),lower',
};

export function activeSplit({ split, canaryHeader }: HostRoute): TrafficSplit | undefined {
  return canaryHeader && !split?.isPromoted ? split : undefined;
}

/** The servers that get new requests, given the tasks of the backend's service. */
export function serversOf(backend: Backend, tasks: readonly KnownTask[]): Server[] {
  const { role, source, target: paths } = backend;
  const [own] = targetsOf(source);
  if (!own || !paths) return [];
  const byVersion: Record<Version, Map<string, Server & { paths: string }>> = {
    stable: new Map(),
    canary: new Map(),
    unnamed: new Map(),
  };
  // A task that is newer than the table must not displace one that the table can reach.
  const isLagging = tasks.some((task) => task.isReady && !targetOfTask(source, task));
  for (const task of tasks) {
    const { taskId, address, ports, isReady, isStarting, isDisplaced } = task;
    const known = targetOfTask(source, task);
    const target = known ?? own;
    const port = ports.get(target.port) ?? ports.get(source.previousPort) ?? 0;
    if (!isReady && !(isLagging && isDisplaced)) continue;
    if (!isPort(port) || !isIpv4(address) || !isId(taskId)) continue;
    if (isStarting && source.holdsRequests) continue;
    const { protocol } = target;
    const name = `${taskId}:${address}:${port}${protocol === 'http' ? '' : `:${protocol}`}`;
    const server = { name, address: `${address}:${port}`, protocol, paths: pathRulesKey(target) };
    byVersion[known ? versionOf(task, source) : 'unnamed'].set(name, server);
  }
  const { stable, canary, unnamed } = byVersion;
  const main = stable.size + canary.size > 0 ? stable : unnamed;
  const key = pathRulesKey(paths);
  return [...(role === 'canary' ? [] : main.values()), ...(role === 'main' ? [] : canary.values())]
    .filter((server) => server.paths === key)
    .map(({ name, address, protocol }) => ({ name, address, protocol }));
}

/** `unnamed`: its canary has failed, or it is not in the route table yet. */
type Version = 'stable' | 'canary' | 'unnamed';

function versionOf({ canaryId, formerCanaryId }: KnownTask, source: HostRoute): Version {
  const split = activeSplit(source);
  if (split && split.canaryId === (canaryId || formerCanaryId)) return 'canary';
  return !canaryId || canaryId === source.split?.canaryId ? 'stable' : 'unnamed';
}

/** The inverse of a server's name; undefined for other names, such as `<NOSRV>`. */
export function parseServerName(name: string): (Server & { taskId: string }) | undefined {
  const [, taskId, address, protocol = 'http'] =
    /^([\w.-]+):([\d.]+:\d+)(?::(h2c|https))?$/.exec(name) ?? [];
  return taskId && address ? { name, taskId, address, protocol } : undefined;
}

/** What follows a server's name. Servers added at runtime ignore `default-server`. */
export function serverArguments({ address, protocol }: Server, isChecked: boolean): string {
  // With a port of its own, the check is a plain TCP connection, also for a server with TLS.
  const checkPort = protocol === 'https' ? ` port ${address.split(':')[1]}` : '';
  const check = isChecked ? ` ${HEALTH_CHECK}${checkPort}` : '';
  return `${address}${PROTOCOL_ARGUMENTS[protocol] ?? ''} ${POOL}${check}`;
}

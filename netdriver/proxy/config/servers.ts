import { isIpv4 } from '../../../common/net/ipv4.ts';
import type { RoutedTask } from '../types.ts';
import type { Backend, Server } from './types.ts';
import { isPort } from './validate.ts';

/**
 * A POST cannot be retried if the task closes an idle connection just as it is reused. So HAProxy
 * closes first: this half-life is far below the keep-alive timeouts of common servers.
 * HAProxy 2.6 gives a server that is added at runtime no pool by default.
 */
const POOL = 'pool-max-conn -1 pool-purge-delay 50ms';

/** Passive: every entry node has every task, so frequent checks start only after a failed connection. */
const HEALTH_CHECK =
  'check inter 1h fastinter 500ms downinter 500ms rise 1 fall 2 observe layer4 error-limit 1 on-error sudden-death';

/** The servers that get new requests, given the tasks of the backend's service. */
export function serversOf(backend: Backend, tasks: readonly RoutedTask[]): Server[] {
  const { route, previousPort } = backend.source;
  if (backend.error || !route || route.redirect) return [];
  const servers = new Map<string, Server>();
  for (const { taskId, address, ports, isReady } of tasks) {
    const port = ports.get(route.port) ?? ports.get(previousPort) ?? 0;
    if (!isReady || !isPort(port) || !isIpv4(address) || !/^\w[\w.-]{0,63}$/.test(taskId)) continue;
    const name = `${taskId}:${address}:${port}`;
    servers.set(name, { name, address: `${address}:${port}` });
  }
  return [...servers.values()];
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

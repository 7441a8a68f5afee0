import { CliError } from '../base/cli-error.ts';

const SOCKET = '/run/swarm/cluster.sock';
const TLS_PORT = 2376;
/** From the port of a node's API to that of the cluster. */
const CLUSTER_PORT_OFFSET = 1_000;

/**
 * Where the manager that `host` names serves the engines of all nodes as one: beside the socket of its own
 * engine, or 1000 ports above it. Throws CliError where there is no such thing.
 */
export function clusterHost(host: string): string {
  if (host.startsWith('unix:///')) return host.replace(/[^/]*$/, 'cluster.sock');
  const [, login, socket = SOCKET] = /^(ssh:\/\/[^/]+)(\/.+)?$/.exec(host.replace(/\/$/, '')) ?? [];
  if (login) return `${login}${socket.replace(/[^/]*$/, 'cluster.sock')}`;
  const [, name, port] =
    /^((?:tcp|https):\/\/(?:\[[^\]]+\]|[^:/]+))(?::(\d+))?\/?$/.exec(host) ?? [];
  if (name) return `${name}:${Number(port ?? TLS_PORT) + CLUSTER_PORT_OFFSET}`;
  throw new CliError(
    `${host} does not serve the cluster API: use unix:///path, tcp://host:port with TLS, or ssh://user@host`,
  );
}

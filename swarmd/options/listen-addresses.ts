import { readFile } from 'node:fs/promises';
import { USER_LISTENER } from '../../common/api/access/users.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { ListenAddress } from '../api/index.ts';
import type { HostPort, TcpListener } from '../machine/addresses.ts';
import type { PassedSocket } from '../supervision/supervision.ts';
import { apiAddresses, clusterAddresses, isPlainTcp, metricsAddress } from './api-addresses.ts';
import { type DashboardOptions, dashboardEndpoint } from './dashboard-options.ts';
import type { DaemonOptions } from './options.ts';
import { type UserApiOptions, userApiAddress } from './user-api-options.ts';

export interface ListenAddresses {
  readonly api: readonly ListenAddress[];
  readonly cluster: readonly ListenAddress[];
  readonly metrics: ListenAddress | undefined;
}

/** Throws SWM_INVALID_ARGUMENT, and warns of addresses without authentication. */
export async function listenAddresses(
  options: DaemonOptions,
  passed: readonly PassedSocket[],
  logger: Logger,
): Promise<ListenAddresses> {
  const groups = await readFile('/etc/group', 'utf8').catch(() => '');
  const environment = { passed, groups };
  const api = apiAddresses(options, environment);
  const cluster = options.clusterApi === 'true' ? clusterAddresses(options, api, environment) : [];
  const metrics = options.metricsAddr ? metricsAddress(options.metricsAddr) : undefined;
  for (const address of api.filter(isPlainTcp)) {
    logger.warn(
      { address },
      'this address has no authentication: every local user has root access through it',
    );
  }
  return { api, cluster, metrics };
}

/** The TCP listeners that the options configure. A worker has those of a manager too, for its promotion. */
export function configuredListeners(
  options: DashboardOptions & UserApiOptions,
  { api, cluster, metrics }: ListenAddresses,
): TcpListener[] {
  const tcp = (address: ListenAddress | undefined) =>
    address?.kind === 'tcp' ? address : undefined;
  const byName: Record<string, (HostPort | undefined)[]> = {
    dashboard: [dashboardEndpoint(options)],
    [USER_LISTENER]: options.userApiAddr ? [userApiAddress(options.userApiAddr)] : [],
    metrics: [tcp(metrics)],
    API: api.map(tcp),
    'cluster API': cluster.map(tcp),
  };
  return Object.entries(byName).flatMap(([name, addresses]) =>
    addresses.flatMap((one) => (one?.port ? [{ name, host: one.host, port: one.port }] : [])),
  );
}

import { USER_LISTENER } from '../../common/api/access/users.ts';
import type { ListenAddress } from '../api/index.ts';
import type { HostPort, TcpListener } from '../machine/addresses.ts';
import { type DashboardOptions, dashboardEndpoint } from './dashboard-options.ts';
import type { ListenAddresses } from './listen-addresses.ts';
import { type UserApiOptions, userApiAddress } from './user-api-options.ts';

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

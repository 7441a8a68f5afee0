import type { SwarmNodeApi } from '../api/index.ts';
import { Dashboard } from '../dashboard/index.ts';
import { dashboardEndpoint } from '../options/dashboard-options.ts';
import type { DaemonContext } from './context.ts';

export function createDashboard(context: DaemonContext, node: SwarmNodeApi): Dashboard {
  const { audit, options, parts } = context;
  return new Dashboard(
    { ...context.base('dashboard'), node, audit, clusterApi: () => parts.clusterApi },
    { stateDir: options.stateDir, endpoint: dashboardEndpoint(options) },
  );
}

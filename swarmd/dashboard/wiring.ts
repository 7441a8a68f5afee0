import type { SwarmNodeApi } from '../api/index.ts';
import type { DaemonContext } from '../daemon-context.ts';
import { dashboardEndpoint } from '../options/dashboard-options.ts';
import { Dashboard } from './index.ts';

export function createDashboard(context: DaemonContext, node: SwarmNodeApi): Dashboard {
  const { audit, options, parts } = context;
  return new Dashboard(
    { ...context.base('dashboard'), node, audit, clusterApi: () => parts.clusterApi },
    { stateDir: options.stateDir, endpoint: dashboardEndpoint(options) },
  );
}

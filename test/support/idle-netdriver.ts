import type { AgentComponents } from '../../worker/agent/components.ts';

/** The network driver of an agent whose containers are simulated. */
export const idleNetdriver: AgentComponents['netdriver'] = {
  listeners: () => undefined,
  openRequests: () => 0,
  hasPeers: () => false,
  partialPort: () => undefined,
  setBackup: () => undefined,
  enableService: async () => undefined,
  disableService: async () => undefined,
  setDataPathPort: async () => undefined,
  renewGrant: () => undefined,
  setSoleReplicas: () => undefined,
  setStackNames: () => undefined,
  readGrantsFrom: () => undefined,
  proxy: {
    setRoutes: (_table, onLoaded) => onLoaded?.(),
    error: () => undefined,
    refusedRoutes: () => [],
    failingRoutes: () => [],
    onFailingRoutes: () => () => {},
  },
};

import type { Engine } from '../../worker/index.ts';
import { Forwarder } from '../api-sockets/forwarder.ts';
import { TunnelServer } from '../api-sockets/tunnel-server.ts';
import type { TcpListener } from '../machine/addresses.ts';
import { HttpAcmeNetwork } from '../membership/acme-network.ts';
import { SwarmNode } from '../membership/swarm-node.ts';
import type { MachineInfo } from '../membership/system-info.ts';
import { registrySettings } from '../options/registry-options.ts';
import type { DaemonContext } from './context.ts';
import { createDataPorts } from './data-ports.ts';
import type { Network } from './network.ts';

export function createNode(
  context: DaemonContext,
  engine: Engine,
  { netdriver, tunnels, links }: Network,
  listeners: readonly TcpListener[],
): SwarmNode {
  const { parts, metrics } = context;
  const { stateDir, gossipPort } = context.options;
  const manager = () => parts.node?.manager;
  const apiTunnels = new TunnelServer({ manager, route: () => parts.api?.route });
  const node = new SwarmNode(
    {
      ...context.base('node'),
      engine,
      netdriver,
      tunnels,
      links,
      listeners,
      acceptApiTunnel: apiTunnels.accept,
      systemInfo: () => ({ ...(context.machine as MachineInfo), ...engine.runtimeInfo() }),
      dataPorts: createDataPorts(context),
      acmeNetwork: new HttpAcmeNetwork(() => registrySettings(context.options, process.env).proxy),
      sendProbe: async (request, signal) => {
        const { sendProbe } = await import('../membership/route-probe.ts');
        const { clock } = context.base('node');
        return sendProbe({ clock, openSocket: () => netdriver.openProxySocket() }, request, signal);
      },
      onProposed: (ms) => metrics.proposed(ms),
    },
    { stateDir, gossipPort },
  );
  const forwarder = new Forwarder({ ...context.base('node'), dialer: () => node.managerDialer });
  engine.serveApiSockets((taskId, connection) => void forwarder.forward(taskId, connection));
  return node;
}

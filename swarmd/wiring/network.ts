import { join } from 'node:path';
import {
  createGossip,
  FallbackResolver,
  type GossipApi,
  LinuxKernel,
  ManagerTunnels,
  MemberLinks,
  NetDriver,
  RelayProcess,
} from '../../netdriver/index.ts';
import { hasStartedBefore } from '../membership/system-info.ts';
import type { DaemonContext } from './context.ts';

/** The network driver, and the node-to-node connections that share its gossip port. */
export interface Network {
  readonly netdriver: NetDriver;
  readonly gossip: GossipApi;
  readonly links: MemberLinks;
  readonly tunnels: ManagerTunnels;
}

export function createNetwork(context: DaemonContext): Network {
  const { stateDir, runDir, balancer, dns, dnsOpt, dnsSearch, ipForwardNoDrop } = context.options;
  const links = new MemberLinks();
  const tunnels = new ManagerTunnels();
  const gossip = createGossip(context.base('gossip'), { links, tunnels });
  const resolvConf = { nameservers: dns, search: dnsSearch, options: dnsOpt };
  const netdriver = new NetDriver(
    {
      ...context.base('netdriver'),
      kernel: new LinuxKernel(),
      gossip,
      onRepair: (kind) => context.metrics.repaired(kind),
      relay: new RelayProcess(context.base('relay'), { runDir }),
      fallbackResolver: new FallbackResolver(context.base('resolver'), { runDir, dns: resolvConf }),
    },
    {
      stateDir: join(stateDir, 'network'),
      runDir,
      saved: hasStartedBefore(stateDir),
      balancer,
      dns: resolvConf,
      ipForwardNoDrop: ipForwardNoDrop === 'true',
    },
  );
  return { netdriver, gossip, links, tunnels };
}

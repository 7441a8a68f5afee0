import type { Clock } from '../common/async/clock.ts';
import { allOf } from '../common/async/undo.ts';
import { SwarmError } from '../common/base/errors.ts';
import type { Random } from '../common/base/random.ts';
import type { Logger } from '../common/log/logger.ts';
import { BalancerEngine } from './balancer/engine.ts';
import type { PortRelay } from './balancer/types.ts';
import { Bridges } from './bridge/bridges.ts';
import { Gateway } from './bridge/gateway.ts';
import { hostAddresses } from './bridge/host-addresses.ts';
import { HostFirewall } from './bridge/host-firewall.ts';
import { forwardingFile, IpForwarding } from './bridge/ip-forwarding.ts';
import { LocalNetworks, networksFile } from './bridge/local-networks.ts';
import { PortOverride } from './bridge/port-override.ts';
import { PortPublisher } from './bridge/port-publisher.ts';
import { DataPathFollower } from './data-path/data-path-follower.ts';
import { MemberFilter } from './data-path/member-filter.ts';
import { EncryptionWatch } from './diagnostics/encryption-watch.ts';
import {
  checkPaths,
  hasDataPath,
  livePeers,
  probeDataPath,
  probePaths,
  tryEncryption,
} from './diagnostics/path-checks.ts';
import { Tracer } from './diagnostics/tracer.ts';
import { deviceWatch } from './drift/device-watch.ts';
import { FirewallWatch } from './drift/firewall-watch.ts';
import { publicAddressesOf } from './drift/public-addresses.ts';
import { RouteReport } from './drift/route-report.ts';
import type { GossipApi } from './gossip/types.ts';
import { IngressRoutedTasks } from './ingress/routed-tasks.ts';
import { WakeTable } from './ingress/wake-table.ts';
import { hostHasIpv6 } from './kernel/ipv6.ts';
import { HOST, type Kernel } from './kernel/types.ts';
import { AttachmentsFile } from './overlay/attachments-file.ts';
import { Esp, espFile } from './overlay/esp.ts';
import { IngressGate } from './overlay/ingress-gate.ts';
import { Overlays } from './overlay/overlays.ts';
import { Wireguard } from './overlay/wireguard.ts';
import { OnDemandProxy } from './proxy/on-demand.ts';
import type { NamespaceWatch } from './reconcile/namespace-watch.ts';
import type { Repair } from './reconcile/reconciler.ts';
import { RepairLog } from './reconcile/repair-log.ts';
import { Records } from './records/records.ts';
import type { FallbackResolver } from './resolver/fallback/fallback-resolver.ts';
import { Forwarder } from './resolver/forwarder.ts';
import { HostResolvConf } from './resolver/host-resolv-conf.ts';
import type { ResolvConf } from './resolver/resolv-conf.ts';
import { Announcer } from './sandbox/announcer.ts';
import { DirectTraffic } from './sandbox/direct-traffic.ts';
import { GossipFollower } from './sandbox/gossip-follower.ts';
import { NameDirectory } from './sandbox/name-directory.ts';
import { Resolvers } from './sandbox/resolvers.ts';
import type { Sandbox } from './sandbox/sandbox.ts';
import { Wiring } from './sandbox/wiring.ts';
import { PathRoutes, pathRoutesFile } from './underlay/path-routes.ts';
import { PathWatch } from './underlay/path-watch.ts';
import { PeerWatch } from './underlay/peer-watch.ts';
import { sharedOverlays } from './underlay/shared-overlays.ts';

export interface NetDriverComponents {
  readonly kernel: Kernel;
  readonly gossip: GossipApi;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Something in the kernel was not as it should be, and was repaired; with the kind of thing. */
  readonly onRepair?: (kind: string) => void;
  readonly relay: PortRelay;
  /** Without it, DNS lookups fail while the driver is stopped. */
  readonly fallbackResolver?: FallbackResolver;
}

export interface NetDriverInit {
  /** Folder for what must outlive the daemon. */
  readonly stateDir: string;
  /** Where the entry proxy mounts its tmpfs. Default `stateDir`. */
  readonly runDir?: string;
  /** An earlier daemon started with it: what it saved must be there. */
  readonly saved?: boolean;
  /** What chooses tasks for connections. Default nftables. */
  readonly balancer?: 'nftables' | 'ipvs';
  /** Sends packets to the other nodes to see how large they may be. Default true. */
  readonly measuresPaths?: boolean;
  /** Default /etc/resolv.conf. */
  readonly hostResolvConf?: string;
  /** Defaults for containers; each non-empty list replaces the host's. */
  readonly dns?: ResolvConf;
  /** Forward all traffic, even where the daemon enabled IP forwarding. Default false. */
  readonly ipForwardNoDrop?: boolean;
}

/** What a driver is made of. */
export interface Parts {
  /** This host has IPv6. What it had at the start counts as long as the driver lives. */
  readonly ipv6: boolean;
  readonly networks: LocalNetworks;
  readonly forwarding: IpForwarding;
  readonly firewall: HostFirewall;
  readonly bridges: Bridges;
  readonly ports: PortPublisher;
  readonly gate: IngressGate;
  readonly routedTasks: IngressRoutedTasks;
  readonly wakes: WakeTable;
  readonly proxy: OnDemandProxy;
  readonly esp: Esp;
  readonly wireguard: Wireguard;
  readonly filter: MemberFilter;
  readonly dataPath: DataPathFollower;
  readonly overlays: Overlays;
  readonly records: Records;
  readonly names: NameDirectory;
  readonly resolvers: Resolvers;
  readonly wiring: Wiring;
  readonly announcer: Announcer;
  readonly directTraffic: DirectTraffic;
  readonly follower: GossipFollower;
  readonly firewallWatch: FirewallWatch;
  readonly deviceWatch: NamespaceWatch;
  readonly routeReport: RouteReport;
  readonly pathRoutes: PathRoutes;
  readonly pathWatch: PathWatch;
  readonly peerWatch: PeerWatch;
  readonly encryptionWatch: EncryptionWatch;
  readonly tracer: Tracer;
  readonly hostResolvConf: HostResolvConf;
  readonly attachmentsFile: AttachmentsFile;
}

export function compose(
  components: NetDriverComponents,
  init: NetDriverInit,
  sandboxes: ReadonlyMap<string, Sandbox>,
): Parts {
  const { kernel } = components;
  const repairs = new RepairLog(components);
  const onRepair = (repair: Repair) => {
    repairs.add(repair);
    components.onRepair?.(repair.kind);
  };
  const file = networksFile(init.stateDir);
  const { saved = false } = init;
  const ipv6 = hostHasIpv6(kernel);
  const networks = new LocalNetworks({ ...components, file, saved, ipv6 });
  const forwarding = new IpForwarding(
    { ...components, file: forwardingFile(init.stateDir) },
    { noDrop: init.ipForwardNoDrop ?? false },
  );
  const firewall = new HostFirewall({ kernel, forwarding });
  const bridges = new Bridges({ kernel, firewall, networks });
  const gateway = new Gateway({ kernel, bridges, networks });
  const records = new Records(components);
  const portOverride = new PortOverride({ ...components, firewall });
  const ports = new PortPublisher({ ...components, firewall, portOverride });
  const gate = new IngressGate({ ...components, firewall, portOverride, gateway });
  const byIpvs = init.balancer === 'ipvs';
  if (byIpvs && !kernel.hasIpvs()) throw noIpvs();
  const esp = new Esp({ ...components, file: espFile(init.stateDir) });
  const wireguard = new Wireguard(components);
  const filter = new MemberFilter(components);
  const overlays = new Overlays({
    ...components,
    filter,
    ipv6,
    esp,
    wireguard,
    records,
    firewall,
    gate,
    engine: (options) => new BalancerEngine({ kernel }, { ...options, byIpvs }),
  });
  const routedTasks = new IngressRoutedTasks({ kernel, overlays, records });
  const wakes = new WakeTable({ gossip: components.gossip, overlays });
  const names = new NameDirectory({
    fallbackResolver: components.fallbackResolver,
    records,
    sandboxes: () => sandboxes.values(),
    ingressId: () => overlays.ingress?.network.id,
  });
  const hostResolvConf = new HostResolvConf(components, {
    path: init.hostResolvConf,
    overrides: init.dns,
  });
  const forwarder = new Forwarder(components);
  const wired = { ...components, overlays, networks, bridges, gateway, ports, records, names };
  components.gossip.checkDataPathWith((nodeId) => hasDataPath(wired, nodeId));
  const resolvers = new Resolvers({
    ...wired,
    forwarder,
    hostResolvConf,
    sandboxes: () => sandboxes.values(),
  });
  const wiring = new Wiring({ ...wired, firewall, resolvers });
  const watched = { ...wired, onRepair, wiring, sandboxes: () => sandboxes.values() };
  const routeReport = new RouteReport({
    ...wired,
    addresses: (host = kernel.state(HOST)) => hostAddresses(host),
    publicAddresses: () => publicAddressesOf(kernel, firewall),
  });
  const pathRoutes = new PathRoutes({ ...components, file: pathRoutesFile(init.stateDir) });
  const pathWatch = new PathWatch({
    ...components,
    routes: pathRoutes,
    shared: () => (init.measuresPaths === false ? [] : sharedOverlays(wired)),
    check: (networkId, only) => checkPaths({ ...wired, wireguard }, networkId, only),
    probe: (networkId, only) => probePaths(wired, networkId, only),
  });
  const attachmentsFile = new AttachmentsFile(components, init);
  return {
    ipv6,
    networks,
    forwarding,
    firewall,
    bridges,
    ports,
    gate,
    routedTasks,
    wakes,
    proxy: new OnDemandProxy(
      { ...components, routedTasks, portOverride, wakes },
      { runDir: init.runDir ?? init.stateDir, stateDir: init.stateDir },
    ),
    esp,
    wireguard,
    filter,
    dataPath: new DataPathFollower({
      ...wired,
      filter,
      file: attachmentsFile,
      followSandboxes: () =>
        allOf([...sandboxes.values()].map((one) => () => wiring.followStage(one))),
    }),
    overlays,
    records,
    names,
    resolvers,
    wiring,
    announcer: new Announcer(wired),
    directTraffic: new DirectTraffic({
      ...components,
      wiring,
      sandboxOf: (id) => sandboxes.get(id),
    }),
    follower: new GossipFollower(watched),
    firewallWatch: new FirewallWatch({ ...watched, esp, filter, firewall }),
    deviceWatch: deviceWatch({ ...watched, firewall, gate, routeReport, pathRoutes }),
    routeReport,
    pathRoutes,
    pathWatch,
    peerWatch: new PeerWatch({
      ...components,
      peers: () => (init.measuresPaths === false ? [] : livePeers(wired)),
      probe: async (nodeId) => {
        const result = await probeDataPath(wired, nodeId);
        if (result) pathWatch.observe(nodeId, result);
        return result !== 'silent';
      },
    }),
    encryptionWatch: new EncryptionWatch({ ...components, tryAll: () => tryEncryption(wired) }),
    tracer: new Tracer({ ...watched, forwarder, hostResolvConf, repairs }),
    hostResolvConf,
    attachmentsFile,
  };
}

/** To go on without it would be to do something else than this node was told. */
function noIpvs(): SwarmError {
  return new SwarmError(
    'SWM_FAILED_PRECONDITION',
    'the IPVS load balancer is configured, but the kernel lacks IPVS: install the ip_vs module, or ' +
      'set the option "balancer" to nftables',
  );
}

import { encryptionOf } from '../../common/docker/networks/network-options.ts';
import type { Bridges } from '../bridge/bridges.ts';
import type { HostFirewall } from '../bridge/host-firewall.ts';
import type { LocalNetworks } from '../bridge/local-networks.ts';
import { HOST, type Kernel } from '../kernel/types.ts';
import type { IngressGate } from '../overlay/ingress-gate.ts';
import type { Overlays } from '../overlay/overlays.ts';
import { tunnelsOf } from '../overlay/tunnels.ts';
import {
  FULL_SCOPE,
  NamespaceWatch,
  type NamespaceWatchComponents,
  type Reconciled,
} from '../reconcile/namespace-watch.ts';
import type { Sandbox } from '../sandbox/sandbox.ts';
import type { Wiring } from '../sandbox/wiring.ts';
import type { PathRoutes } from '../underlay/path-routes.ts';
import type { RouteReport } from './route-report.ts';

interface Components extends NamespaceWatchComponents {
  readonly kernel: Kernel;
  readonly networks: LocalNetworks;
  readonly bridges: Bridges;
  readonly overlays: Overlays;
  readonly firewall: HostFirewall;
  readonly gate: IngressGate;
  readonly wiring: Wiring;
  readonly routeReport: RouteReport;
  readonly pathRoutes: PathRoutes;
  readonly sandboxes: () => Iterable<Sandbox>;
}

/**
 * Reconciles devices, addresses, routes, neighbours and sysctls in all our namespaces. Devices are repaired
 * before the routes that use them.
 */
export function deviceWatch(components: Components): NamespaceWatch {
  const { kernel, networks, bridges, overlays, firewall, gate, wiring, sandboxes } = components;
  const { pathRoutes, routeReport } = components;
  /** A namespace survives the removal of its bind mount, but cannot be entered. */
  const named = ({ namespaces, repair }: Reconciled): Reconciled => ({
    namespaces,
    repair: async (earlier, scope) => {
      const restored = namespaces.filter((netns) => kernel.restoreNetns(netns));
      const repairs = restored.map((netns) => ({
        kind: 'namespace',
        netns,
        what: 'missing namespace bind mount',
      }));
      return [...repairs, ...(await repair(earlier, restored.length > 0 ? FULL_SCOPE : scope))];
    },
  });
  return new NamespaceWatch(components, {
    changes: (namespaces) => {
      const watched = new Set(namespaces);
      // The wiring of a container that has yet to start is no drift.
      for (const { isPending, netns } of sandboxes())
        if (isPending && netns !== HOST) watched.delete(netns);
      const all = overlays.list().filter(({ devices }) => watched.has(devices.netns));
      const changed = kernel.peerChanges(all.map(({ devices }) => devices.netns));
      for (const { devices } of all) if (changed.includes(devices.netns)) devices.peers.suspect();
      return [...changed, ...kernel.deviceChanges([...watched])];
    },
    guarded: () => {
      const readHost = bridges.hostReader();
      return [
        ...networks.list().map((network): Reconciled => {
          return { namespaces: [HOST], repair: () => bridges.repair(network, readHost) };
        }),
        {
          namespaces: [HOST],
          repair: async () => {
            const state = readHost();
            routeReport.follow(state);
            await firewall.follow(state);
            await pathRoutes.follow();
            return gate.repair();
          },
        },
        ...overlays.list().map(({ network, devices, balancer }): Reconciled => {
          const namespaces = [
            devices.netns,
            ...(balancer ? [balancer.sandbox.netns] : []),
            // That namespace has the IPsec policies or the WireGuard device.
            ...(encryptionOf(network.options) || network.encryptionStage
              ? tunnelsOf(network, overlays.dataPathPort).map(({ outside }) => outside)
              : []),
          ];
          return { namespaces, repair: (_, scope) => overlays.repair(network.id, scope) };
        }),
        ...[...sandboxes()].map((sandbox): Reconciled => {
          const { netns } = sandbox;
          return {
            namespaces: [netns],
            repair: (earlier) =>
              wiring.repair(sandbox, { isNew: earlier.some((repair) => repair.netns === netns) }),
          };
        }),
      ].map(named);
    },
  });
}

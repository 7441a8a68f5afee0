import { overlayMtu } from '../../common/cluster/overlay-mtu.ts';
import { isOrdinal } from '../../common/net/dual-stack.ts';
import { hasIpv6 } from '../base/dual-stack.ts';
import { contains, ipOf } from '../base/ipv4.ts';
import {
  addressOps,
  configureOps as bridgeOps,
  defaultRouteOps,
  mtuOf,
} from '../bridge/bridges.ts';
import { returnRouteOps } from '../kernel/return-routes.ts';
import type { LinkOp } from '../kernel/types.ts';
import { configureOps as overlayOps } from '../overlay/plan.ts';
import type { NamespacePlan } from '../reconcile/restore.ts';
import { clientRouteOps } from './client-routes.ts';
import type { DefaultGateway, Sandbox, SandboxEndpoint } from './sandbox.ts';

/**
 * What is ours in a container's namespace, of those endpoints whose device `isThere`. Whatever else is
 * in it belongs to the container.
 */
export function sandboxPlan(
  sandbox: Sandbox,
  init: { ordered: boolean; isThere: (ifname: string) => boolean },
): NamespacePlan {
  const { egress, ingress, clientRoutes } = sandbox;
  const { ordered, isThere } = init;
  const wired = [...sandbox.endpoints.values()].filter(({ ifname }) => ifname && isThere(ifname));
  const returns = returnPlan(sandbox, isThere);
  return {
    ops: [
      ...wired.flatMap((endpoint) => {
        const { network } = endpoint.config;
        const [opsOf, sizeOf] =
          network.driver === 'bridge' ? [bridgeOps, mtuOf] : [overlayOps, overlayMtu];
        // First: a device for small packets takes no address of IPv6.
        const size = { op: 'set-link', name: endpoint.ifname, mtu: sizeOf(network) } as const;
        // The namespace state omits IPv6 link-local addresses, so they cannot be reconciled.
        const linkLocal = (endpoint.config.linkLocal ?? []).filter((one) => !one.includes(':'));
        return [size, ...opsOf(network, endpoint), ...addressOps(endpoint.ifname, linkLocal)];
      }),
      ...(egress && isThere(egress.ifname)
        ? [
            ...(egress.mtu
              ? [{ op: 'set-link', name: egress.ifname, mtu: egress.mtu } as const]
              : []),
            ...(egress.networkId ? [] : bridgeOps(egress, egress)),
            ...defaultRoutes(sandbox, egress).filter(
              (op) => !('dev' in op && op.dev) || isThere(op.dev),
            ),
          ]
        : []),
      ...(ingress && isThere(ingress.ifname)
        ? clientRouteOps(new Set(), clientRoutes, { ...ingress, ordered }).additions
        : []),
      ...returns.ops,
    ],
    sysctls: { ...(ingress && ingressSysctls(ingress.ifname)), ...returns.sysctls },
  };
}

/** The routes for replies to clients of host ports; see `replyChains`. */
export function returnPlan(sandbox: Sandbox, isThere: (ifname: string) => boolean): NamespacePlan {
  const { egress } = sandbox;
  const isWired = egress && isThere(egress.ifname) && isThere((egress.ipv6 ?? egress).ifname);
  if (!sandbox.needsReturnRoutes || !isWired) return { ops: [], sysctls: {} };
  return {
    ops: returnRouteOps(defaultRoutes(sandbox, egress)),
    // Loose mode, which overrides a strict `all`.
    sysctls: { [`net/ipv4/conf/${egress.ifname}/rp_filter`]: '2' },
  };
}

/** A client's address does not lie behind the interface that its packets come from. */
export function ingressSysctls(ifname: string): Record<string, string> {
  return {
    'net.ipv4.conf.all.rp_filter': '0',
    'net.ipv4.conf.default.rp_filter': '0',
    [`net.ipv4.conf.${ifname}.rp_filter`]: '0',
  };
}

/**
 * A bridge network first, else the gateway bridge for what else leads outside, else none. Bridges of one
 * family each are a way together. Priorities of the endpoints count before all that.
 */
export function wantedEgress(sandbox: Sandbox): DefaultGateway | 'gateway' | undefined {
  if (sandbox.isInternal) return replyGateway(sandbox);
  const outward = [...sandbox.endpoints.values()]
    .filter(({ config, ifname }) => ifname !== '' && !config.network.internal)
    .sort((a, b) => priorityOf(b) - priorityOf(a));
  const bridges = outward.filter(({ config }) => config.network.driver === 'bridge');
  const overlay = outward.find((one) => !bridges.includes(one));
  const bridge =
    bridges.find(({ address }) => !isOrdinal(address)) ?? (overlay ? undefined : bridges[0]);
  if (overlay && (!bridge || priorityOf(overlay) > priorityOf(bridge))) return 'gateway';
  if (!bridge) return undefined;
  const { config, ...device } = bridge;
  const { id: networkId, subnets } = config.network;
  const egress = { networkId, ...device, subnets };
  const beside = hasIpv6(egress) ? undefined : bridges.find((one) => hasIpv6(one.config.network));
  if (!beside) return egress;
  const { config: other, ...ipv6 } = beside;
  return { ...egress, ipv6: { ...ipv6, subnets: other.network.subnets } };
}

/**
 * An internal container needs a default route to reply on published ports. Host ports need the gateway
 * bridge; otherwise the route points at the ingress network's gateway, which leads nowhere. As in Docker, a
 * standalone container on internal networks publishes nothing.
 */
function replyGateway({
  endpoints,
  ingress,
  ports,
}: Sandbox): DefaultGateway | 'gateway' | undefined {
  const isTask = [...endpoints.values()].some(({ config }) => config.taskId || config.service);
  if (isTask && ports.length > 0) return 'gateway';
  if (!ingress) return undefined;
  const { config, ...device } = ingress;
  const subnets = config.network.subnets.filter(({ subnet }) =>
    contains(subnet, ipOf(device.address)),
  );
  return {
    ...device,
    networkId: config.network.id,
    subnets,
    gateway: ipOf(subnets[0]?.gateway ?? ''),
  };
}

function priorityOf({ config }: SandboxEndpoint): number {
  return config.gatewayPriority ?? 0;
}

/**
 * An answer to a client of the mesh is made for the default route, and leaves through the ingress
 * network: it must fit that one.
 */
export function defaultRoutes(sandbox: Sandbox, egress: DefaultGateway): LinkOp[] {
  const network = sandbox.ingress?.config.network;
  const mtu = network && overlayMtu(network);
  const { ipv6 } = egress;
  return [
    ...defaultRouteOps(egress, egress.ifname, mtu),
    ...(ipv6 ? defaultRouteOps({ ...ipv6, gateway: '' }, ipv6.ifname, mtu) : []),
  ];
}

import { CLIENT_ADDRESS_NODES_MAX } from '../balancer/planner.ts';
import { ipv6For } from '../base/dual-stack.ts';
import { formatIp, parseIp } from '../base/ipv4.ts';
import type { LinkOp, PolicyRule } from '../kernel/types.ts';
import { subnetIndexOf } from '../overlay/plan.ts';
import type { SandboxEndpoint } from './sandbox.ts';

/** Before the main table, after the local one. */
const RULE_PRIORITY = 1000;

interface IngressDevice extends Pick<SandboxEndpoint, 'ifname' | 'config'> {
  /** In which byte order the mark is made (see `Kernel.nftOrdersMarks`). */
  readonly ordered: boolean;
}

/**
 * Routes of a container's answers, one table per ingress endpoint and family: what carries the
 * endpoint's mark leaves through it. Mark and table are the endpoint's IPv4 address as a number, so that
 * no node needs to agree with another on numbers.
 */
export function clientRouteOps(
  old: ReadonlySet<string>,
  next: ReadonlySet<string>,
  ingress: IngressDevice,
): { removals: LinkOp[]; additions: LinkOp[] } {
  const gone = [...old].filter((ip) => !next.has(ip));
  const fresh = [...next].filter((ip) => !old.has(ip));
  return {
    removals: gone.flatMap((ip) =>
      familiesOf(ip, ingress).flatMap(({ rule, route }): LinkOp[] => [
        { op: 'del-rule', ...rule },
        { op: 'del-route', ...route },
      ]),
    ),
    additions: fresh.flatMap((ip) =>
      familiesOf(ip, ingress).flatMap(({ rule, route }): LinkOp[] => [
        { op: 'set-route', ...route },
        { op: 'add-rule', ...rule },
      ]),
    ),
  };
}

const knownNodes = new WeakMap<readonly string[], ReadonlySet<string>>();

/** The ingress endpoints to have routes to. The same list gives the same set, so no change is cheap to detect. */
export function routedNodes(addresses: readonly string[]): ReadonlySet<string> {
  const nodes = knownNodes.get(addresses) ?? new Set(addresses.slice(0, CLIENT_ADDRESS_NODES_MAX));
  knownNodes.set(addresses, nodes);
  return nodes;
}

/** The ingress endpoints that a container has routes to already. */
export function clientRoutesIn(rules: readonly PolicyRule[]): Set<string> {
  return new Set(
    rules.filter(({ priority }) => priority === RULE_PRIORITY).map(({ table }) => formatIp(table)),
  );
}

function familiesOf(ip: string, { config, ifname: dev, ordered }: IngressDevice) {
  // Gossip can tell of a node in an added subnet before the managers tell of the subnet.
  if (subnetIndexOf(config.network, ip) < 0) return [];
  const table = parseIp(ip);
  const rule = { mark: ordered ? table : swapBytes(table), table, priority: RULE_PRIORITY };
  const ipv6 = ipv6For(config.network, ip);
  return [
    { rule, route: { to: '0.0.0.0/0', via: ip, dev, table } },
    ...(ipv6
      ? [{ rule: { ...rule, isIpv6: true }, route: { to: '::/0', via: ipv6, dev, table } }]
      : []),
  ];
}

/** Machines that Node runs on are little-endian. */
function swapBytes(value: number): number {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes.readUInt32LE();
}

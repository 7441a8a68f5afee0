import { append } from '../../common/base/group-by.ts';
import { formatSubnet, parseSubnet } from '../../common/net/cidr.ts';
import { canonicalIpv6, ipv6SubnetOf } from '../../common/net/dual-stack.ts';
import { linkLocalOf } from '../base/dual-stack.ts';
import { subnetOf } from '../base/ipv4.ts';
import type { LinkOp, NamespaceState, PolicyRule, Route } from '../kernel/types.ts';

type SetLink = LinkOp & { op: 'set-link' };

const TABLE_MAIN = 254;
/** What `Link.badSettings` lists for a port that only receives. */
const RECEIVE_ONLY = ['learning off', 'flood off'];

/**
 * The operations that bring a namespace in line with `plan`, the ordered operations that build it from
 * scratch. Satisfied operations are omitted, and an existing device is corrected instead of created. Anything
 * outside the plan is ignored.
 */
export function differences(plan: readonly LinkOp[], state: NamespaceState): LinkOp[] {
  const present = indexed(state);
  const ops = plan.flatMap((op): LinkOp[] => {
    switch (op.op) {
      case 'add-bridge': {
        const { name, mac } = op;
        const isThere = present.links.some((link) => link.name === name);
        return isThere
          ? linkOps({ op: 'set-link', name, up: true, ...(mac && { mac }) }, present)
          : [op];
      }
      case 'set-link':
        return linkOps(op, present);
      case 'add-address':
        return addressOps(op, present);
      case 'add-ndp-proxy':
        return present.proxied.has(`${op.dev} ${op.ip}`) ? [] : [op];
      case 'set-route':
        return hasRoute(op, present) ? [] : [op];
      case 'add-rule':
        return (op.isIpv6 ? present.ipv6 : present).rules.some((rule) => isRule(rule, op))
          ? []
          : [op];
      default:
        return [op];
    }
  });
  return [...ops, ...linkLocalOps(plan, state)];
}

export function needsIpv6(op: LinkOp): op is LinkOp & { op: 'add-address' | 'add-ndp-proxy' } {
  return op.op === 'add-ndp-proxy' || (op.op === 'add-address' && op.address.includes(':'));
}

/** Indexed, because a load balancer has thousands of addresses and routes. */
interface Present extends NamespaceState {
  /** As `device address/length`. */
  readonly known: ReadonlySet<string>;
  /** As `device ip`. */
  readonly proxied: ReadonlySet<string>;
  /** Routes by destination. */
  readonly routesTo: ReadonlyMap<string, readonly Route[]>;
}

function indexed(state: NamespaceState): Present {
  const { addresses, ipv6, routes } = state;
  const known = [...addresses, ...ipv6.addresses].map(({ dev, address }) => `${dev} ${address}`);
  const routesTo = new Map<string, Route[]>();
  for (const route of [...routes, ...ipv6.routes]) {
    append(routesTo, route.to, route);
  }
  const proxied = new Set(state.ndpProxies.map(({ dev, ip }) => `${dev} ${ip}`));
  return { ...state, known: new Set(known), proxied, routesTo };
}

/** Sets only the properties that differ: resetting the others could disrupt traffic. */
function linkOps(wanted: SetLink, present: NamespaceState): LinkOp[] {
  const link = present.links.find(({ name }) => name === wanted.name);
  if (!link) return [wanted];
  const bridge = present.links.find(({ index }) => index === link.master);
  const is = { ...link, master: bridge?.name };
  const keys = (['mac', 'mtu', 'master', 'isolated', 'up'] as const).filter(
    (key) => wanted[key] !== undefined && wanted[key] !== is[key],
  );
  // A port loses its settings when it changes bridges.
  if (keys.includes('master') && wanted.isolated && !keys.includes('isolated'))
    keys.push('isolated');
  // A link that is being brought up is checked again later: a port forwards only once its bridge is up.
  const isUp = wanted.up && link.up && (!bridge || bridge.up);
  const intended = wanted.receivesOnly ? RECEIVE_ONLY : [];
  const badSettings = isUp ? link.badSettings.filter((one) => !intended.includes(one)) : [];
  const sends = intended.some((one) => !link.badSettings.includes(one));
  if (keys.length + badSettings.length === 0 && !sends) return [];
  const { op, name } = wanted;
  const values = Object.fromEntries(keys.map((key) => [key, wanted[key]]));
  const port = sends ? ({ receivesOnly: true } as const) : {};
  return [{ op, name, ...values, ...port, ...(badSettings.length > 0 ? { badSettings } : {}) }];
}

/** The kernel adds an address's subnet route, but does not restore it after deletion. */
function addressOps(op: LinkOp & { op: 'add-address' }, present: Present): LinkOp[] {
  const { dev, address } = op;
  if (!present.known.has(`${dev} ${address}`)) return [op];
  const isIpv6 = address.includes(':');
  const isUp = present.links.some((link) => link.name === dev && link.up);
  if (!isUp || address.endsWith(isIpv6 ? '/128' : '/32')) return [];
  const to = isIpv6 ? ipv6SubnetOf(address) : subnetOf(address);
  return hasRoute({ to, dev }, present) ? [] : [{ op: 'set-route', to, dev }];
}

/**
 * The kernel does not restore a deleted link-local address either. Without one, it does no neighbour
 * discovery for forwarded packets.
 */
function linkLocalOps(plan: readonly LinkOp[], state: NamespaceState): LinkOp[] {
  const hasIpv6 = (dev: string) => plan.some((op) => needsIpv6(op) && op.dev === dev);
  return state.links
    .filter(({ name }) => state.withoutLinkLocal.includes(name) && hasIpv6(name))
    .map(({ mac, name }) => ({ op: 'add-address', dev: name, address: `${linkLocalOf(mac)}/64` }));
}

function hasRoute(
  wanted: Omit<LinkOp & { op: 'set-route' }, 'op'>,
  { routesTo }: Pick<Present, 'routesTo'>,
): boolean {
  const routes = routesTo.get(wanted.to) ?? routesTo.get(canonicalPrefix(wanted.to)) ?? [];
  return routes.some((route) => isRoute(route, wanted));
}

/** The kernel lists IPv6 in canonical form, while a plan may have leading zeros or upper case. */
function canonicalPrefix(to: string): string {
  const subnet = to.includes(':') ? parseSubnet(to) : undefined;
  return subnet ? formatSubnet(subnet) : to;
}

function isSameGateway(listed: string | undefined, wanted: string): boolean {
  return listed === wanted || (wanted.includes(':') && listed === canonicalIpv6(wanted));
}

function isRoute(route: Route, wanted: Omit<LinkOp & { op: 'set-route' }, 'op'>): boolean {
  return (
    route.table === (wanted.table ?? TABLE_MAIN) &&
    (!wanted.via || isSameGateway(route.via, wanted.via)) &&
    (!wanted.dev || route.dev === wanted.dev)
  );
}

function isRule(rule: PolicyRule, wanted: PolicyRule): boolean {
  return (
    rule.mark === wanted.mark && rule.table === wanted.table && rule.priority === wanted.priority
  );
}

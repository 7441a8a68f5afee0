import { append } from '../../common/base/group-by.ts';
import { consecutiveRanges } from '../../common/base/ranges.ts';
import { commonRanges } from '../../common/edge/routes/ranges.ts';
import { hostSideIpv6Of, hostSideOf } from '../base/host-side.ts';
import { parseIp } from '../base/ipv4.ts';
import { protocolName } from '../kernel/protocol.ts';
import type { EndpointEntry } from '../records/endpoint.ts';
import { withoutStarting } from '../records/new-connections.ts';
import { type Claim, claimsByRange } from './port-claims.ts';
import type {
  Backend,
  BalancerPlan,
  BalancerScheduler,
  PublishedPort,
  VirtualService,
} from './types.ts';

export interface BalancerPlanInit {
  readonly address: string;
  readonly scheduler: BalancerScheduler;
  readonly mtu: number;
  /** Ingress balances published ports; other networks balance virtual addresses. */
  readonly ingress: boolean;
  readonly hideClients: boolean;
  /** Whose balancer it is. */
  readonly nodeId: string;
}

/** The plan that follows from the rows of a network, independent of their order. */
export function planBalancer(rows: readonly EndpointEntry[], init: BalancerPlanInit): BalancerPlan {
  const current = withoutStarting(rows.filter((row) => row.record.serviceId)).sort(
    (a, b) => parseIp(a.record.endpointIp) - parseIp(b.record.endpointIp),
  );
  return {
    address: init.address,
    scheduler: init.scheduler,
    mtu: init.mtu,
    services: init.ingress ? [] : servicesOf(current),
    ports: init.ingress ? portsOf(current, init) : [],
  };
}

/** The plan for the other family. To published ports only some tasks may answer by it. */
export function ipv6PlanOf(
  plan: BalancerPlan,
  rows: readonly EndpointEntry[],
  ipv6Of: (ipv4: string) => string | undefined,
): BalancerPlan['ipv6'] {
  const address = ipv6Of(plan.address);
  if (!address) return undefined;
  const ipv6Backends = (backends: readonly Backend[]) =>
    backends.map((one) => ({ ...one, ip: ipv6Of(one.ip) ?? '' }));
  const services = plan.services.flatMap(({ backends, vip }): VirtualService[] => {
    const ipv6Vip = ipv6Of(vip);
    return ipv6Vip ? [{ vip: ipv6Vip, backends: ipv6Backends(backends) }] : [];
  });
  const able = new Set(rows.filter((row) => row.record.ipv6).map((row) => row.record.endpointIp));
  const ports = plan.ports.map(({ on, ...port }) => ({
    ...port,
    ...(on ? { on: { ...on, address: hostSideIpv6Of(on.address) } } : {}),
    backends: awakened(ipv6Backends(port.backends.filter(({ ip }) => able.has(ip)))),
  }));
  return { ...plan, address, services, ports };
}

function servicesOf(rows: readonly EndpointEntry[]): VirtualService[] {
  const byVip = groupBy(rows, (row) => (row.record.virtualIp ? [row.record.virtualIp] : []));
  return [...byVip]
    .map(([vip, members]) => ({ vip, backends: members.map(backendOf) }))
    .sort((a, b) => parseIp(a.vip) - parseIp(b.vip));
}

function portsOf(rows: readonly EndpointEntry[], init: BalancerPlanInit): PublishedPort[] {
  const ports = claimsByRange(rows).flatMap((claimants) => {
    const taken = new Set<string>();
    return latestFirst(claimants).flatMap((members) => {
      const places = placesLeft(members, taken);
      for (const place of places) taken.add(place);
      return publishedAt(members, places, init);
    });
  });
  return inRanges(ports).sort((a, b) => a.port - b.port || a.protocol.localeCompare(b.protocol));
}

/** Neighbours that lead to the same backends as one. */
function inRanges(ports: readonly PublishedPort[]): PublishedPort[] {
  const alike = groupBy(ports, ({ port, last, ...rest }) => [JSON.stringify(rest)]);
  return [...alike.values()].flatMap((some) => {
    const sorted = some.sort((a, b) => a.port - b.port);
    return consecutiveRanges(sorted, (a, b) => b.port === (a.last ?? a.port) + 1).map((run) => {
      const [first, last] = [run[0], run.at(-1)] as [PublishedPort, PublishedPort];
      return first === last ? first : { ...first, last: last.last ?? last.port };
    });
  });
}

const EVERYWHERE = '';

/** Of two services that were given the same port on the same address the later one has it. */
function placesLeft(claims: readonly Claim[], taken: ReadonlySet<string>): string[] {
  if (taken.has(EVERYWHERE)) return [];
  const places = claims.flatMap(({ port: { on } }) => (on.length > 0 ? on : [EVERYWHERE]));
  return [...new Set(places)].filter((place) => !taken.has(place));
}

/**
 * Two generations of a service may publish the same port, one going and one coming, and on other
 * addresses: the port leads to both, and is hidden only while both want that.
 */
function publishedAt(
  claims: readonly Claim[],
  all: readonly string[],
  { hideClients, nodeId }: BalancerPlanInit,
): PublishedPort[] {
  const [first] = claims;
  if (!first) return [];
  const members = [...new Map(claims.map((claim) => [claim.row, claim])).values()];
  const port: PublishedPort = {
    protocol: protocolName(first.port.protocol),
    port: first.first,
    ...(first.last > first.first ? { last: first.last } : {}),
    snat: hideClients || claims.every((claim) => claim.port.snat),
    backends: claims.some((claim) => claim.port.preferLocal)
      ? nearestOf(members, nodeId)
      : members.map(memberOf),
    ...restrictionOf(claims),
  };
  const places = all.filter((place) => place !== EVERYWHERE).sort();
  const vip = members.map(({ row }) => row.record.virtualIp).find(Boolean);
  return [
    ...(all.length > places.length ? [port] : []),
    ...(places.length > 0 && vip ? [{ ...port, on: { places, address: hostSideOf(vip) } }] : []),
  ];
}

/** A changed list reaches the tasks one by one. Meanwhile the port admits only the clients that all of them admit. */
function restrictionOf(claims: readonly Claim[]): Pick<PublishedPort, 'allow'> {
  const lists = new Map(
    claims.flatMap(({ port: { allow } }) => (allow ? [[allow.join(), allow]] : [])),
  );
  if (lists.size === 0) return {};
  let allow: readonly string[] | undefined = [];
  for (const key of [...lists.keys()].sort()) allow &&= commonRanges(allow, lists.get(key) ?? []);
  return { allow: allow ?? [] };
}

/** Backends on other nodes are backups while this node has a task that takes connections. */
function nearestOf(members: readonly Claim[], nodeId: string): Backend[] {
  return awakened(
    members.map((member) =>
      member.row.owner === nodeId ? memberOf(member) : { ...memberOf(member), backup: true },
    ),
  );
}

/** Backups take connections when no other backend does. */
function awakened(backends: Backend[]): Backend[] {
  const isServed = backends.some(({ weight, backup }) => weight > 0 && !backup);
  return isServed ? backends : backends.map(({ backup: _, ...backend }) => backend);
}

function memberOf({ port: { proxyProtocol }, row }: Claim): Backend {
  return proxyProtocol ? { ...backendOf(row), proxyProtocol } : backendOf(row);
}

function backendOf(row: EndpointEntry): Backend {
  return { ip: row.record.endpointIp, weight: row.record.serviceDisabled ? 0 : 1 };
}

/** By service, that with the latest assignment first. */
function latestFirst(claims: readonly Claim[]): Claim[][] {
  const byAge = claims
    .map(({ row }) => row.record)
    .sort((a, b) => b.version - a.version || (a.serviceId < b.serviceId ? 1 : -1));
  const services = new Set(byAge.map(({ serviceId }) => serviceId));
  return [...services].map((id) => claims.filter(({ row }) => row.record.serviceId === id));
}

function groupBy<T>(items: readonly T[], keysOf: (item: T) => readonly string[]): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    for (const key of keysOf(item)) {
      append(groups, key, item);
    }
  }
  return groups;
}

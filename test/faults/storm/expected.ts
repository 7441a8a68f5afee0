import { ipv6For } from '../../../netdriver/base/dual-stack.ts';
import {
  balancerNetns,
  containerNetns,
  INGRESS_NETNS,
  overlayNetns,
} from '../../../netdriver/base/names.ts';
import type { SubnetConfig } from '../../../netdriver/base/types.ts';
import type { Facts } from './differences.ts';

/** An address on an overlay. */
export interface Endpoint {
  readonly host: string;
  readonly networkId: string;
  /** IPv4, without a prefix. */
  readonly address: string;
}

export interface Container {
  readonly host: string;
  readonly id: string;
  readonly name: string;
  readonly onHostNetwork: boolean;
  readonly endpoints: readonly Endpoint[];
}

/** A swarm as its store has it, and the containers that people started by hand. */
export interface Swarm {
  /** Each host with the address at which the others reach it. */
  readonly hosts: ReadonlyMap<string, string>;
  readonly ingressId: string;
  /** As the nodes have them: of both families. */
  readonly ingressSubnets: readonly SubnetConfig[];
  /** Those that should run. */
  readonly containers: readonly Container[];
  /** Each node has one on each overlay that exists there; the ingress network's among them. */
  readonly balancers: readonly Endpoint[];
  /** Of services that have a task: the network, and the address on it. */
  readonly virtualIps: readonly Omit<Endpoint, 'host'>[];
}

/** What the kernels and the engines of all hosts should show, in the words of `seen.ts`. */
export function expectedFacts(swarm: Swarm): Facts {
  const facts = new Map<string, Set<string>>();
  for (const host of swarm.hosts.keys()) {
    const own = swarm.containers.filter((container) => container.host === host);
    const overlays = new Set(own.flatMap(({ endpoints }) => endpoints.map((e) => e.networkId)));
    facts.set(`${host} containers`, new Set(own.map(({ name }) => name)));
    facts.set(`${host} shims`, new Set(own.map(({ id }) => id)));
    facts.set(
      `${host} namespaces`,
      new Set([
        ...own.filter(({ onHostNetwork }) => !onHostNetwork).map(({ id }) => containerNetns(id)),
        ...[...overlays].map(overlayNetns),
        ...[...overlays].filter((id) => id !== swarm.ingressId).map(balancerNetns),
        overlayNetns(swarm.ingressId),
        INGRESS_NETNS,
      ]),
    );
    for (const id of new Set([...overlays, swarm.ingressId])) {
      for (const [what, set] of overlayFacts(swarm, host, id)) {
        facts.set(`${host} ${overlayNetns(id)} ${what}`, set);
      }
    }
  }
  return facts;
}

function overlayFacts(swarm: Swarm, host: string, networkId: string): [string, Set<string>][] {
  const endpoints = [...swarm.containers.flatMap((each) => each.endpoints), ...swarm.balancers];
  const here = endpoints.filter((endpoint) => endpoint.networkId === networkId);
  const peers = here.filter((endpoint) => endpoint.host !== host);
  const local = here.filter((endpoint) => endpoint.host === host);
  const virtual = swarm.virtualIps.filter((each) => each.networkId === networkId);
  const isIngress = networkId === swarm.ingressId;
  const subnets = isIngress ? swarm.ingressSubnets : [];
  const places = peers.flatMap(({ address, host }) => {
    const twin = ipv6For({ subnets }, address);
    return [address, ...(twin ? [twin] : [])].map((ip) => `${ip} at ${swarm.hosts.get(host)}`);
  });
  return [
    ['peers', new Set(places)],
    ['endpoints', new Set(local.map(({ address }) => address))],
    ['devices', new Set(['br0', 'vxlan0', `${local.length} endpoints`])],
    ['virtual addresses', new Set(isIngress ? [] : virtual.map(({ address }) => address))],
  ];
}

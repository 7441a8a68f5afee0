import { contains, ipOf, prefixOf } from '../../../netdriver/base/ipv4.ts';
import { isOurNetns, overlayNetns } from '../../../netdriver/base/names.ts';
import type { Kernel } from '../../../netdriver/index.ts';
import {
  type Link,
  type LinkAddress,
  LOCAL_TABLE,
  type PeerEntries,
  type Route,
} from '../../../netdriver/kernel/types.ts';
import type { Facts } from './differences.ts';

/** A network namespace as the kernel shows it. */
export interface Namespace {
  readonly name: string;
  readonly links: readonly Link[];
  readonly addresses: readonly LinkAddress[];
  readonly routes: readonly Route[];
  /** Of its VXLAN device, if it has one. */
  readonly peers: PeerEntries;
}

/** The namespaces that swarmd has on a host. */
export function readNamespaces(kernel: Kernel): Namespace[] {
  return kernel
    .netnsNames()
    .filter(isOurNetns)
    .map((name) => {
      const { links, addresses, routes } = kernel.state(name);
      const vxlan = links.find(({ vni }) => vni !== undefined);
      return {
        name,
        links,
        addresses,
        routes,
        peers: vxlan ? kernel.peerEntries(name, vxlan.name) : { neighbours: [], fdb: [] },
      };
    });
}

export interface HostSight {
  readonly host: string;
  /** The names of the containers that run, as its engine has it. */
  readonly running: readonly string[];
  /** The ids of those that have a shim. */
  readonly shims: readonly string[];
  readonly namespaces: readonly Namespace[];
}

/** What is there, in the words of `expected.ts`. */
export function seenFacts({ host, running, shims, namespaces }: HostSight): Facts {
  const overlays = namespaces.filter(({ name }) => name.startsWith(overlayNetns('')));
  const others = namespaces.filter((each) => !overlays.includes(each));
  return new Map([
    [`${host} containers`, new Set(running)],
    [`${host} shims`, new Set(shims)],
    [`${host} namespaces`, new Set(namespaces.map(({ name }) => name))],
    ...overlays.flatMap((overlay) =>
      overlayFacts(overlay, others).map(
        ([what, facts]) => [`${host} ${overlay.name} ${what}`, new Set(facts)] as const,
      ),
    ),
  ]);
}

function overlayFacts(overlay: Namespace, others: readonly Namespace[]): [string, string[]][] {
  const subnet = overlay.addresses.find(({ dev }) => dev === 'br0')?.address ?? '0.0.0.0/32';
  const endpoints = others.flatMap((netns) =>
    netns.addresses
      .filter(({ address }) => contains(subnet, ipOf(address)))
      .map((address) => ({ netns, ...address })),
  );
  const virtual = others.flatMap(({ routes }) =>
    routes.filter(({ table, to }) => table === LOCAL_TABLE && contains(subnet, ipOf(to))),
  );
  return [
    ['peers', peersOf(overlay.peers)],
    ['endpoints', endpoints.map(({ netns, dev, address }) => whole(ipOf(address), netns, dev))],
    ['devices', devicesOf(overlay)],
    ['virtual addresses', virtual.map(({ to }) => ipOf(to))],
  ];
}

/** `10.0.1.3 at 192.168.77.12`, where the neighbour and the way to its node are both there. */
function peersOf({ neighbours, fdb }: PeerEntries): string[] {
  const ways = new Map(fdb.map(({ mac, vtep }) => [mac, vtep]));
  const known = new Set(neighbours.map(({ mac }) => mac));
  return [
    ...neighbours.map(({ ip, mac }) => `${ip} at ${ways.get(mac) ?? 'no node'}`),
    ...fdb.filter(({ mac }) => !known.has(mac)).map(({ mac, vtep }) => `${mac} at ${vtep}`),
  ];
}

function devicesOf(overlay: Namespace): string[] {
  const bridge = overlay.links.find(({ name }) => name === 'br0');
  // One without a carrier is the half of a device whose container is gone. It goes with the container's
  // namespace, which lives on while connections in it are closing.
  const ports = overlay.links.filter(({ operUp, kind, master }) => {
    return kind === 'veth' && operUp && master === bridge?.index;
  });
  const vxlans = overlay.links.filter(({ vni }) => vni !== undefined);
  return [
    ...(bridge ? [whole('br0', overlay, 'br0')] : []),
    ...vxlans.map(({ name, up, master }) => {
      return up && master === bridge?.index ? name : `${name} (down)`;
    }),
    `${ports.length} endpoints`,
  ];
}

/** `what`, and what its device lacks to be of use. */
function whole(what: string, { links, routes, addresses }: Namespace, dev: string): string {
  if (!links.find(({ name }) => name === dev)?.up) return `${what} (down)`;
  const own = addresses.find((address) => address.dev === dev)!;
  const hasRoute = routes.some(({ to, dev: through }) => {
    return through === dev && prefixOf(to) > 0 && contains(to, ipOf(own.address));
  });
  return hasRoute ? what : `${what} (no route)`;
}

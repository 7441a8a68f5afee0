import type { Steps } from '../../../common/async/time-slices.ts';
import { unpaced } from '../../base/steps.ts';
import { interfaceName } from '../syscalls.ts';
import type { Link, NamespaceState, PeerEntries, Route } from '../types.ts';
import {
  decodeAddress,
  decodeLink,
  decodeNdpProxy,
  decodePeer,
  decodeRoute,
  decodeRule,
  dumps,
} from './dumps.ts';
import type { NetlinkRequest } from './message.ts';
import type { NetlinkSocket } from './socket.ts';

type Family = Pick<NamespaceState, 'addresses' | 'routes' | 'rules'>;

export function readLinks(socket: NetlinkSocket): Link[] {
  return unpaced(socket.dumpSteps(dumps.links, 'listing links', decodeLink));
}

/** What the namespace of the socket has. */
export function* readState(socket: NetlinkSocket): Steps<NamespaceState> {
  const links = readLinks(socket);
  const names = new Map(links.map(({ index, name }) => [index, name]));
  const nameOf = (index: number) => names.get(index) ?? '';
  function* read(family: Record<keyof Family, NetlinkRequest>): Steps<Family> {
    return {
      addresses: yield* socket.dumpSteps(family.addresses, 'listing addresses', (body) =>
        decodeAddress(body, nameOf),
      ),
      routes: yield* socket.dumpSteps(family.routes, 'listing routes', (body) =>
        decodeRoute(body, nameOf),
      ),
      rules: yield* socket.dumpSteps(family.rules, 'listing rules', decodeRule),
    };
  }
  const ipv4 = yield* read(dumps);
  const { addresses, routes, rules } = yield* read({
    addresses: dumps.ipv6Addresses,
    routes: dumps.ipv6Routes,
    rules: dumps.ipv6Rules,
  });
  const ipv6 = {
    addresses: addresses.filter(({ address }) => !isOfLink(address)),
    routes,
    rules,
  };
  const linked = new Set(
    addresses.filter(({ address }) => isOfLink(address)).map(({ dev }) => dev),
  );
  const withoutLinkLocal = links
    .filter(({ operUp, name }) => operUp && !linked.has(name))
    .map(({ name }) => name);
  const ndpProxies = yield* socket.dumpSteps(
    dumps.ndpProxies,
    'listing NDP proxy entries',
    (body) => decodeNdpProxy(body, nameOf),
  );
  return { links, ...ipv4, ipv6, ndpProxies, withoutLinkLocal };
}

/**
 * The IPv4 and IPv6 routes of `readState`, without dumping the links: the host has one per container.
 * Call it inside the socket's namespace.
 */
export function readRoutes(socket: NetlinkSocket): Route[] {
  const names = new Map<string, string>();
  return [dumps.routes, dumps.ipv6Routes]
    .flatMap((request) => socket.dump(request, 'listing routes'))
    .flatMap((body) => decodeRoute(body, String) ?? [])
    .map((route) => {
      const index = route.dev;
      const dev = names.get(index) ?? interfaceName(Number(index)) ?? '';
      names.set(index, dev);
      return { ...route, dev };
    });
}

/** The permanent entries of the device with this index. */
export function* readPeerEntries(socket: NetlinkSocket, index: number): Steps<PeerEntries> {
  const decode = (body: Buffer) => decodePeer(body, index);
  const ipv4 = yield* socket.dumpSteps(dumps.neighbours, 'listing neighbours', decode);
  const ipv6 = yield* socket.dumpSteps(dumps.ipv6Neighbours, 'listing neighbours', decode);
  const fdb = yield* socket.dumpSteps(dumps.fdb, 'listing FDB entries', decode);
  return { neighbours: [...ipv4, ...ipv6], fdb: fdb.map(({ ip, mac }) => ({ mac, vtep: ip })) };
}

/** fe80::/10, or multicast. */
const isOfLink = (ipv6: string) => /^f[ef]/.test(ipv6);

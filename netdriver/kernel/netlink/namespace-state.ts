import type { Link, NamespaceState } from '../types.ts';
import { decodeAddress, decodeLink, decodeRoute, decodeRule, dumps } from './dumps.ts';
import type { NetlinkSocket } from './socket.ts';

type Family = Pick<NamespaceState, 'addresses' | 'routes' | 'rules'>;

export function readLinks(socket: NetlinkSocket): Link[] {
  return socket.dump(dumps.links, 'listing links').map(decodeLink);
}

/** What the namespace of the socket has. */
export function readState(socket: NetlinkSocket): NamespaceState {
  const links = readLinks(socket);
  const names = new Map(links.map(({ index, name }) => [index, name]));
  const nameOf = (index: number) => names.get(index) ?? '';
  const read = (family: Record<keyof Family, Parameters<NetlinkSocket['dump']>[0]>): Family => ({
    addresses: socket
      .dump(family.addresses, 'listing addresses')
      .map((body) => decodeAddress(body, nameOf)),
    routes: socket
      .dump(family.routes, 'listing routes')
      .flatMap((body) => decodeRoute(body, nameOf) ?? []),
    rules: socket.dump(family.rules, 'listing rules').flatMap((body) => decodeRule(body) ?? []),
  });
  const ipv4 = read(dumps);
  const { addresses, routes, rules } = read({
    addresses: dumps.ipv6Addresses,
    routes: dumps.ipv6Routes,
    rules: dumps.ipv6Rules,
  });
  const ipv6 = {
    addresses: addresses.filter(({ address }) => !isOfLink(address)),
    routes: routes.filter(({ to }) => !isOfLink(to)),
    rules,
  };
  const linked = new Set(
    addresses.filter(({ address }) => isOfLink(address)).map(({ dev }) => dev),
  );
  const withoutLinkLocal = links
    .filter(({ hasCarrier, name }) => hasCarrier && !linked.has(name))
    .map(({ name }) => name);
  return { links, ...ipv4, ipv6, withoutLinkLocal };
}

/** fe80::/10, or multicast. */
const isOfLink = (ipv6: string) => /^f[ef]/.test(ipv6);

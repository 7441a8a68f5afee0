import { ipv6SubnetOf } from '../../../../common/net/dual-stack.ts';
import { contains, subnetOf } from '../../../../netdriver/base/ipv4.ts';
import {
  HOST,
  KernelError,
  type Link,
  type LinkAddress,
  type LinkOp,
  type NamespaceState,
  type Netns,
  type PeerEntries,
  type PolicyRule,
  type Route,
} from '../../../../netdriver/kernel/types.ts';
import { NftSimulator } from './nft-simulator.ts';

interface FakeLink {
  kind: string;
  mac: string;
  mtu: number;
  isolated: boolean;
  badSettings: readonly string[];
  master: string;
  up: boolean;
  vni?: number;
  /** The other end of a veth pair. */
  peer?: { netns: Netns; name: string };
}

export class FakeNamespace {
  readonly links = new Map<string, FakeLink>();
  addresses: LinkAddress[] = [];
  routes: Route[] = [];
  ndpProxies: { dev: string; ip: string }[] = [];
  rules: PolicyRule[] = [];
  ipv6Rules: PolicyRule[] = [];
  readonly neighbours = new Map<string, string>();
  readonly fdb = new Map<string, string>();
  readonly nft = new NftSimulator();
  readonly sysctls = new Map<string, string>();
}

/** Namespaces in memory, and what `ip` and `bridge` would show and change in them. */
export class FakeDevices {
  readonly namespaces = new Map<Netns, FakeNamespace>([[HOST, new FakeNamespace()]]);
  /** Where something was changed since somebody looked. */
  readonly changed = new Set<Netns>();

  links(netns: Netns): readonly Link[] {
    const names = [...this.get(netns).links.keys()];
    return [...this.get(netns).links].map(([name, link], index) => ({
      index: index + 1,
      name,
      kind: link.kind,
      mac: link.mac,
      mtu: link.mtu,
      up: link.up,
      operUp: link.up,
      isolated: link.isolated,
      badSettings: link.badSettings,
      peer: link.peer && this.#indexOf(link.peer),
      master: names.indexOf(link.master) + 1,
      vni: link.vni,
    }));
  }

  #indexOf({ netns, name }: { netns: Netns; name: string }): number {
    return [...this.get(netns).links.keys()].indexOf(name) + 1;
  }

  state(netns: Netns): NamespaceState {
    const { addresses: all, ipv6Rules, rules } = this.get(netns);
    const isIpv6 = ({ address }: LinkAddress) => address.includes(':');
    return {
      links: this.links(netns),
      addresses: all.filter((entry) => !isIpv6(entry)),
      routes: this.#routes(netns).filter(({ to }) => !to.includes(':')),
      rules,
      ipv6: {
        addresses: all.filter(isIpv6),
        routes: this.#routes(netns).filter(({ to }) => to.includes(':')),
        rules: ipv6Rules,
      },
      ndpProxies: this.get(netns).ndpProxies,
      withoutLinkLocal: [],
    };
  }

  /** With those to the subnets of addresses, which come and go with the device being up. */
  #routes(netns: Netns): readonly Route[] {
    const { addresses, links, routes } = this.get(netns);
    const connected = addresses
      .filter(({ dev, address }) => links.get(dev)?.up && !/\/(32|128)$/.test(address))
      .map(({ dev, address }) => ({
        to: (address.includes(':') ? ipv6SubnetOf : subnetOf)(address),
        via: undefined,
        dev,
        table: 254,
      }));
    return [...connected, ...routes];
  }

  peerEntries(netns: Netns, dev: string): PeerEntries {
    const of = (map: Map<string, string>) =>
      [...map].flatMap(([key, value]) => {
        const [device, first = ''] = key.split(' ');
        return device === dev ? [[first, value] as const] : [];
      });
    const { neighbours, fdb } = this.get(netns);
    return {
      neighbours: of(neighbours).map(([ip, mac]) => ({ ip, mac })),
      fdb: of(fdb).map(([mac, vtep]) => ({ mac, vtep })),
    };
  }

  apply(netns: Netns, op: LinkOp): void {
    const ns = this.get(netns);
    this.changed.add(netns);
    switch (op.op) {
      case 'add-bridge':
        this.#addLink(netns, op.name, { kind: 'bridge', mac: op.mac ?? '', up: true });
        return;
      case 'add-vxlan':
        this.#addVxlan(op);
        return;
      case 'add-wireguard':
        this.#addLink(op.netns, op.name, { kind: 'wireguard' });
        return;
      case 'add-veth':
        this.#addVeth(netns, op);
        return;
      case 'set-link':
        this.#setLink(netns, op);
        return;
      case 'add-address':
        this.link(netns, op.dev);
        ns.addresses.push({ dev: op.dev, address: op.address });
        return;
      case 'del-address':
        ns.addresses = ns.addresses.filter((entry) => entry.address !== op.address);
        return;
      case 'set-route':
      case 'del-route':
        ns.routes = ns.routes.filter((r) => r.to !== op.to || r.table !== (op.table ?? 254));
        if (op.op === 'set-route') ns.routes.push(this.#route(netns, op));
        return;
      case 'set-neighbour':
        ns.neighbours.set(`${op.dev} ${op.ip}`, op.mac);
        return;
      case 'del-neighbour':
        ns.neighbours.delete(`${op.dev} ${op.ip}`);
        return;
      case 'add-ndp-proxy':
      case 'del-ndp-proxy':
        ns.ndpProxies = ns.ndpProxies.filter(({ ip }) => ip !== op.ip);
        if (op.op === 'add-ndp-proxy') ns.ndpProxies.push({ dev: op.dev, ip: op.ip });
        return;
      case 'set-fdb':
        ns.fdb.set(`${op.dev} ${op.mac}`, op.vtep);
        return;
      case 'del-fdb':
        ns.fdb.delete(`${op.dev} ${op.mac}`);
        return;
      case 'add-rule':
      case 'del-rule':
        this.#setRule(ns, op);
    }
  }

  #setRule(ns: FakeNamespace, op: LinkOp & { op: 'add-rule' | 'del-rule' }): void {
    const { mark, table, priority, iif } = op;
    const family = op.isIpv6 ? 'ipv6Rules' : 'rules';
    const others = ns[family].filter((rule) => rule.table !== table || rule.iif !== iif);
    ns[family] =
      op.op === 'add-rule' ? [...others, { mark, table, priority, ...(iif && { iif }) }] : others;
  }

  #route(netns: Netns, { to, via, dev, table = 254 }: LinkOp & { op: 'set-route' }): Route {
    if (!via || dev) return { to, via, dev: dev ?? '', table };
    const way = this.#routes(netns).find(
      (route) => !route.via && !route.to.includes(':') && contains(route.to, via),
    );
    if (!way) throw new KernelError('ENETUNREACH', `${to} via ${via} in ${netns}`);
    return { to, via, dev: way.dev, table };
  }

  #addVxlan(op: LinkOp & { op: 'add-vxlan' }): void {
    const all = [...this.namespaces.values()].flatMap((ns) => [...ns.links.values()]);
    if (all.some((link) => link.vni === op.vni)) throw new KernelError('EEXIST', `VNI ${op.vni}`);
    this.#addLink(op.netns, op.name, {
      kind: 'vxlan',
      mtu: op.mtu,
      vni: op.vni,
    });
  }

  #addVeth(netns: Netns, op: LinkOp & { op: 'add-veth' }): void {
    this.link(netns, op.master);
    const { mtu, isolated = false, master, peer } = op;
    const { links } = this.get(netns);
    let name = op.name;
    for (let i = 0; name.includes('%d') || (name !== op.name && links.has(name)); i++) {
      name = op.name.replace('%d', String(i));
      if (!links.has(name)) break;
    }
    this.#addLink(netns, name, {
      kind: 'veth',
      mtu,
      isolated,
      master,
      up: true,
      peer: { netns: peer.netns, name: peer.name },
    });
    this.#addLink(peer.netns, peer.name, {
      kind: 'veth',
      mac: peer.mac,
      mtu,
      peer: { netns, name },
    });
  }

  #addLink(netns: Netns, name: string, link: Partial<FakeLink> & { kind: string }): void {
    const { links } = this.get(netns);
    if (links.has(name)) throw new KernelError('EEXIST', name);
    const usual = { mac: '', mtu: 1500, isolated: false, badSettings: [], master: '', up: false };
    links.set(name, { ...usual, ...link });
  }

  /** A device that goes down loses its routes; one that leaves a bridge what it was there. */
  #setLink(netns: Netns, { op: _, name, ...changes }: LinkOp & { op: 'set-link' }): void {
    const ns = this.get(netns);
    const link = this.link(netns, name);
    if (changes.master && changes.master !== link.master) link.isolated = false;
    const { badSettings = [] } = changes;
    const left = link.badSettings.filter((one) => !badSettings.includes(one));
    Object.assign(link, { ...changes, badSettings: left });
    if (!link.up) ns.routes = ns.routes.filter((route) => route.dev !== name);
  }

  deleteLink(netns: Netns, name: string): void {
    const ns = this.namespaces.get(netns);
    const link = ns?.links.get(name);
    if (!ns || !link) return;
    this.changed.add(netns);
    ns.links.delete(name);
    ns.addresses = ns.addresses.filter((entry) => entry.dev !== name);
    ns.routes = ns.routes.filter((route) => route.dev !== name);
    ns.ndpProxies = ns.ndpProxies.filter(({ dev }) => dev !== name);
    for (const port of ns.links.values()) if (port.master === name) port.master = '';
    for (const entries of [ns.neighbours, ns.fdb]) {
      for (const key of entries.keys()) if (key.startsWith(`${name} `)) entries.delete(key);
    }
    if (link.peer) this.deleteLink(link.peer.netns, link.peer.name);
  }

  link(netns: Netns, name: string): FakeLink {
    const link = this.get(netns).links.get(name);
    if (!link) throw new KernelError('ENODEV', name);
    return link;
  }

  get(netns: Netns): FakeNamespace {
    const ns = this.namespaces.get(netns);
    if (!ns) throw new KernelError('ENOENT', `there is no network namespace ${netns}`);
    return ns;
  }
}

import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { KeyedLock } from '../../common/async/keyed-lock.ts';
import { isBindTarget } from '../../common/edge/published-ports.ts';
import { Contributions } from '../base/contributions.ts';
import { DirtyKeys } from '../base/dirty-keys.ts';
import { ipOf } from '../base/ipv4.ts';
import { TABLE } from '../base/names.ts';
import { eachOf, paced } from '../base/steps.ts';
import type { Family } from '../kernel/nftables/rule-text.ts';
import { TableWriter } from '../kernel/nftables/table-writer.ts';
import {
  HOST,
  isKernelError,
  type Kernel,
  type Link,
  type NamespaceState,
} from '../kernel/types.ts';
import type { Repair } from '../reconcile/reconciler.ts';
import { foreignBridges } from './forward-policy.ts';
import {
  bridgesOf,
  type HostBridge,
  type HostPort,
  hostRuleset,
  type Tunnel,
} from './host-rules.ts';
import { FORWARDING_SYSCTLS, type IpForwarding } from './ip-forwarding.ts';
import { BLOCKS_PER_STEP, PortBlocks } from './port-blocks.ts';
import { filterPart, RESTRICTED } from './port-filter.ts';
import { MAPS, portsPart } from './port-rules.ts';
import { returnPathOps } from './return-path.ts';

const TABLE_FAMILIES: readonly Family[] = ['ip', 'ip6'];
const IPV6_BRIDGE_FILTER = 'net.bridge.bridge-nf-call-ip6tables';
const BRIDGE_SYSCTLS = {
  'net.bridge.bridge-nf-call-iptables': '0',
  [IPV6_BRIDGE_FILTER]: '0',
} as const;

const UNROUTABLE = [
  'ENETDOWN',
  'ENETUNREACH',
  'EHOSTUNREACH',
  'EINVAL',
  'EOPNOTSUPP',
  'EAFNOSUPPORT',
];

type Forwarding = Pick<IpForwarding, 'prepare' | 'restricted'>;

/** Keeps the host's table equal to what bridges, published ports and ingress ask for. */
export class HostFirewall {
  readonly #kernel: Kernel;
  readonly #ipForwarding: Forwarding;
  readonly #tables: TableWriter;
  readonly #bridges = new Map<string, HostBridge>();
  readonly #ports = new PortBlocks();
  readonly #dirtyBlocks = new DirtyKeys();
  /** The blocks with a port on an interface, whose addresses may change. */
  readonly #onDevices = new Set<string>();
  /** The maps that each block has elements in. */
  readonly #filled = { ip: new Contributions<true>(), ip6: new Contributions<true>() };
  readonly #forwarding = new KeyedLock();
  /** Of the rules of iptables when they last were right. */
  #forwardingDigest = '';
  #held = false;
  readonly #routing = new KeyedLock();
  #isStopped = false;
  #ingressAddresses: readonly string[] = [];
  #ingressTunnel: Tunnel | undefined;
  #overriddenPorts: readonly number[] = [];
  /** By container. */
  readonly #replyOnly = new Map<string, readonly string[]>();

  constructor(components: { kernel: Kernel; forwarding: Forwarding }) {
    this.#ipForwarding = components.forwarding;
    this.#kernel = components.kernel;
    this.#tables = new TableWriter(components, { netns: HOST });
  }

  /** Keeps what an earlier life wrote until `release`, while its state is taken over piece by piece. */
  hold(): void {
    this.#held = true;
  }

  async release(): Promise<void> {
    this.#held = false;
    await this.#write();
    await this.#syncReturnPath();
    for (const family of TABLE_FAMILIES) {
      if (!this.#needsTable(family)) await this.#kernel.removeNftTable(HOST, `${family} ${TABLE}`);
    }
  }

  get bridges(): readonly HostBridge[] {
    return [...this.#bridges.values()];
  }

  async addBridge(bridge: HostBridge): Promise<void> {
    this.#bridges.set(bridge.device, bridge);
    const sysctls = this.sysctlsBeside(this.#kernel.links(HOST));
    await this.prepareForwarding();
    this.#kernel.setSysctls(HOST, sysctls);
    await this.#write();
    await this.#syncReturnPath();
    await this.#acceptForwarding();
  }

  /** Call before applying `sysctlsBeside`: where that enables forwarding, the restriction comes first. */
  async prepareForwarding(): Promise<void> {
    if (this.#ipForwarding.prepare(this.#families, [...this.#bridges.keys()])) await this.#write();
  }

  async removeBridge(device: string): Promise<void> {
    if (!this.#bridges.delete(device)) return;
    await this.#forwarding.run(HOST, () => this.#kernel.acceptForwarding(HOST, [device], false));
    await this.#syncReturnPath();
    await this.#write();
  }

  /** See `HostState`. */
  setIngressAddresses(addresses: readonly string[]): Promise<void> {
    this.#ingressAddresses = addresses;
    return this.#write();
  }

  /** See `HostState`. */
  setOverriddenPorts(ports: readonly number[]): Promise<void> {
    this.#overriddenPorts = ports;
    return this.#write();
  }

  /** Drops the packets that containers send into this tunnel. */
  async setIngressTunnel(tunnel: Tunnel | undefined): Promise<void> {
    if (isDeepStrictEqual(this.#ingressTunnel, tunnel)) return;
    this.#ingressTunnel = tunnel;
    await this.#write();
  }

  /** Drops the connections that a container opens from these addresses; none lifts that. */
  async setReplyOnly(containerId: string, addresses: readonly string[]): Promise<void> {
    if (isDeepStrictEqual(this.#replyOnly.get(containerId) ?? [], addresses)) return;
    if (addresses.length > 0) this.#replyOnly.set(containerId, addresses);
    else this.#replyOnly.delete(containerId);
    await this.#write();
  }

  /** The ports of one owner, all of them; none removes the owner. `hostIp` may name an interface. */
  setPorts(owner: string, ports: readonly HostPort[]): Promise<void> {
    return this.setPortsByOwner(new Map([[owner, ports]]));
  }

  /** `setPorts` for several owners in one transaction. */
  async setPortsByOwner(changes: ReadonlyMap<string, readonly HostPort[]>): Promise<void> {
    const old = [...changes.keys()].flatMap((owner) => this.#ports.of(owner));
    const next = [...changes.values()].flat();
    if (old.length === 0 && next.length === 0) return;
    const blocks = new Set<string>();
    await paced(
      eachOf(changes, ([owner, ports]) => {
        for (const block of this.#ports.set(owner, ports)) blocks.add(block);
      }),
    );
    this.#dirtyBlocks.add(blocks);
    await this.#write();
    if (!this.#held) await this.#forgetFlows(old, next);
  }

  /** Call after the host's addresses, links or routes may have changed. */
  async follow(host: NamespaceState): Promise<void> {
    const { ip, ip6 } = this.#ipForwarding.restricted;
    this.#dirtyBlocks.add(this.#onDevices);
    if (ip || ip6 || this.#onDevices.size > 0) await this.#write(host);
    if (this.#bridges.size > 0) await this.#syncReturnPath(host);
  }

  /**
   * Removes the return path, since the next daemon may be 0.2.0. That release takes its routes for the
   * host's, and moves the bridges of running containers to other subnets.
   */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#syncReturnPath();
  }

  #syncReturnPath(host?: NamespaceState): Promise<void> {
    return this.#routing.run(HOST, async () => {
      if (this.#held && !this.#isStopped) return;
      const state = host ?? this.#kernel.state(HOST);
      const ops = TABLE_FAMILIES.flatMap((family) =>
        returnPathOps(
          this.#isStopped ? [] : bridgesOf(this, family),
          family,
          family === 'ip' ? state : state.ipv6,
        ),
      );
      for (const op of ops) {
        // An uplink may just have gone down, which must not fail a container. `follow` tries again.
        await this.#kernel.tryApply(HOST, [op]).catch((error) => {
          if (!isKernelError(error, ...UNROUTABLE)) throw error;
        });
      }
    });
  }

  /** An address, or those that the interface of this name has now. */
  addressesAt(place: string, { addresses, ipv6 } = this.#kernel.state(HOST)): readonly string[] {
    if (!isDevice(place)) return [place];
    return [...addresses, ...ipv6.addresses]
      .filter(({ dev }) => dev === place)
      .map(({ address }) => ipOf(address))
      .filter(isBindTarget);
  }

  /**
   * Returns a function that replaces the interfaces of ports by their addresses, and drops the ports that would
   * lead from one family to the other. It reads the addresses at most once.
   */
  resolver(): (ports: readonly HostPort[]) => readonly HostPort[] {
    let state: NamespaceState | undefined;
    const resolve = (port: HostPort) => {
      if (!isOnDevice(port)) return [port];
      state ??= this.#kernel.state(HOST);
      return this.addressesAt(port.hostIp, state).map((hostIp) => ({ ...port, hostIp }));
    };
    return (ports) => ports.flatMap(resolve).filter(isOfOneFamily);
  }

  /** Puts back what others changed of our table, and our rules in those of iptables. */
  async repair(): Promise<Repair[]> {
    if (this.#held) return [];
    const damage = await this.#tables.repair();
    // Others may have changed their minds about bridges.
    await this.#write();
    if (damage) await this.#deleteUntranslatedFlows();
    const rules = await this.#acceptForwarding();
    return [
      ...(damage ? [{ kind: 'nftables', what: damage, netns: HOST }] : []),
      ...(rules.length > 0 ? [{ kind: 'iptables', what: rules.join('; '), netns: HOST }] : []),
    ];
  }

  /** Resolves with what had to be changed. */
  #acceptForwarding(): Promise<readonly string[]> {
    return this.#forwarding.run(HOST, async () => {
      const devices = [...this.#bridges.keys()];
      const digest = `${devices.join()} ${this.#kernel.forwardingDigest(HOST)}`;
      if (digest === this.#forwardingDigest) return [];
      const changes = await this.#kernel.acceptForwarding(HOST, devices, true);
      this.#forwardingDigest = changes.length === 0 ? digest : '';
      return changes;
    });
  }

  /**
   * The settings that our networks need on a host with these devices. With br_netfilter on, a packet
   * that a container sends to a published port is switched inside its bridge, past the rules that keep
   * containers apart. Software with bridges of its own may need it on, so it is switched off only
   * where all bridges are ours.
   */
  sysctlsBeside(links: readonly Link[]): Readonly<Record<string, string>> {
    const bridges = links.filter(({ kind }) => kind === 'bridge');
    const alone = bridges.every(({ name }) => this.#bridges.has(name));
    return {
      ...Object.fromEntries(this.#families.map((family) => [FORWARDING_SYSCTLS[family], '1'])),
      ...(alone ? BRIDGE_SYSCTLS : {}),
    };
  }

  async #write(host?: NamespaceState): Promise<void> {
    if (this.#held) return;
    const resolve = this.resolver();
    await this.#dirtyBlocks.flush((blocks) =>
      paced(eachOf(blocks, (block) => this.#planBlock(block, resolve), BLOCKS_PER_STEP)),
    );
    const filtersBridges = this.#kernel.sysctl(HOST, IPV6_BRIDGE_FILTER) === '1';
    const { restricted } = this.#ipForwarding;
    const links = restricted.ip || restricted.ip6 ? (host?.links ?? this.#kernel.links(HOST)) : [];
    const policy = { restricted, foreignBridges: foreignBridges(links, [...this.#bridges.keys()]) };
    const rulesetOf = (family: Family) => {
      const filled = MAPS.map(({ name }) => name).filter((name) => this.#filled[family].has(name));
      const state = { bridges: this.bridges, filledMaps: new Set(filled), filtersBridges, policy };
      const replyOnly = [...this.#replyOnly.values()].flat();
      const ingress = {
        ingressAddresses: this.#ingressAddresses,
        ingressTunnel: this.#ingressTunnel,
      };
      const overriddenPorts = this.#overriddenPorts;
      return hostRuleset({ ...state, ...ingress, replyOnly, overriddenPorts }, family);
    };
    const needed = TABLE_FAMILIES.filter((family) => this.#needsTable(family));
    await this.#tables.set(...needed.map(rulesetOf));
  }

  #planBlock(block: string, resolve: ReturnType<HostFirewall['resolver']>): void {
    const ports = this.#ports.at(block);
    if (ports.some(isOnDevice)) this.#onDevices.add(block);
    else this.#onDevices.delete(block);
    const resolved = resolve(ports);
    for (const family of TABLE_FAMILIES) {
      const part = portsPart(resolved, family);
      const maps = Object.keys(part?.elements ?? {});
      this.#tables.setPart(`${family} ${block}`, part);
      this.#filled[family].set(block, new Map(maps.map((name) => [name, true])));
      // With the block, so that no write comes between a restricted port and its filter.
      const isFiltered = this.#filled[family].has(RESTRICTED);
      this.#tables.setPart(`${family} filter`, isFiltered ? filterPart(family) : undefined);
    }
  }

  get #hasIpv6(): boolean {
    return this.bridges.some(({ ipv6 }) => ipv6 !== undefined);
  }

  get #families(): Family[] {
    return this.#hasIpv6 ? ['ip', 'ip6'] : ['ip'];
  }

  /** Forwarding stays on after the last bridge is gone, so its restriction must stay too. */
  #needsTable(family: Family): boolean {
    if (this.#ipForwarding.restricted[family]) return true;
    return family === 'ip6' ? this.#hasIpv6 : this.#bridges.size > 0 || !this.#ports.isEmpty;
  }

  /**
   * What began while rules were missing would go on without them. Connections that were made before
   * know their way and keep it.
   */
  async #deleteUntranslatedFlows(): Promise<void> {
    await this.#kernel.deleteFlows(HOST, [
      { protocol: 'tcp', state: 'SYN_SENT' },
      ...(this.#hasIpv6 ? [{ protocol: 'tcp', state: 'SYN_SENT', isIpv6: true } as const] : []),
      ...this.bridges
        .flatMap(({ ipv6, subnet }) => [subnet ?? [], ipv6 ?? []].flat())
        .map((originalSource) => ({ protocol: 'udp', originalSource }) as const),
    ]);
    await this.#forgetFlows(
      this.#ports.owners().flatMap((owner) => this.#ports.of(owner)),
      [],
    );
  }

  /** A UDP flow that began before its rule would keep missing it for as long as packets come. */
  async #forgetFlows(old: readonly HostPort[], next: readonly HostPort[]): Promise<void> {
    const byText = (ports: readonly HostPort[]) =>
      new Map(
        ports
          .filter((p) => p.protocol === 'udp')
          .map((p) => [JSON.stringify({ ...p, allow: undefined }), p.hostPort]),
      );
    const [before, after] = [byText(old), byText(next)];
    const changed = [...before, ...after].filter(([text]) => before.has(text) !== after.has(text));
    const udp = new Set(changed.map(([, hostPort]) => hostPort));
    if (udp.size === 0) return;
    const families = this.#hasIpv6 ? [{}, { isIpv6: true }] : [{}];
    await this.#kernel.deleteFlows(
      HOST,
      [...udp].flatMap((originalPort) =>
        families.map((family) => ({ protocol: 'udp', originalPort, ...family }) as const),
      ),
    );
  }
}

function isDevice(place: string): boolean {
  return place !== '' && isIP(place) === 0;
}

function isOfOneFamily({ hostIp, targetIp }: HostPort): boolean {
  return hostIp === '' || isIP(hostIp) === isIP(targetIp);
}

function isOnDevice({ hostIp }: HostPort): boolean {
  return isDevice(hostIp);
}

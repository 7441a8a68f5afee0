import { isIP } from 'node:net';
import { isBindTarget } from '../../common/net/published-ports.ts';
import { ipOf } from '../base/ipv4.ts';
import { KeyedLock } from '../base/keyed-lock.ts';
import { TABLE } from '../base/names.ts';
import type { Family } from '../kernel/nftables/rule-text.ts';
import { TableWriter } from '../kernel/nftables/table-writer.ts';
import { HOST, type Kernel, type Link } from '../kernel/types.ts';
import type { Repair } from '../reconcile/reconciler.ts';
import { foreignBridges } from './forward-policy.ts';
import { type HostBridge, type HostPort, hostRuleset } from './host-rules.ts';
import { FORWARDING_SYSCTLS, type IpForwarding } from './ip-forwarding.ts';

const TABLE_FAMILIES: readonly Family[] = ['ip', 'ip6'];
const IPV6_BRIDGE_FILTER = 'net.bridge.bridge-nf-call-ip6tables';
const BRIDGE_SYSCTLS = {
  'net.bridge.bridge-nf-call-iptables': '0',
  [IPV6_BRIDGE_FILTER]: '0',
} as const;

type Forwarding = Pick<IpForwarding, 'prepare' | 'restricted'>;

/** Keeps the host's table equal to what bridges, published ports and ingress ask for. */
export class HostFirewall {
  readonly #kernel: Kernel;
  readonly #ipForwarding: Forwarding;
  readonly #tables: TableWriter;
  readonly #bridges = new Map<string, HostBridge>();
  readonly #ports = new Map<string, readonly HostPort[]>();
  readonly #forwarding = new KeyedLock();
  /** Of the rules of iptables when they last were right. */
  #forwardingDigest = '';
  #held = false;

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
    await this.#acceptForwarding();
  }

  /** Call before applying `sysctlsBeside`: where that enables forwarding, the restriction comes first. */
  async prepareForwarding(): Promise<void> {
    if (this.#ipForwarding.prepare(this.#families, [...this.#bridges.keys()])) await this.#write();
  }

  async removeBridge(device: string): Promise<void> {
    if (!this.#bridges.delete(device)) return;
    await this.#forwarding.run(HOST, () => this.#kernel.acceptForwarding(HOST, [device], false));
    await this.#write();
  }

  /** The ports of one owner, all of them; none removes the owner. `hostIp` may name an interface. */
  async setPorts(owner: string, ports: readonly HostPort[]): Promise<void> {
    const old = this.#ports.get(owner) ?? [];
    if (ports.length === 0) this.#ports.delete(owner);
    else this.#ports.set(owner, ports);
    if (old.length === 0 && ports.length === 0) return;
    await this.#write();
    if (!this.#held) await this.#forgetFlows(old, ports);
  }

  /** Call after the host's addresses or links may have changed. */
  async follow(): Promise<void> {
    const { ip, ip6 } = this.#ipForwarding.restricted;
    if (ip || ip6 || [...this.#ports.values()].flat().some(isOnDevice)) await this.#write();
  }

  /** An address, or those that the interface of this name has now. */
  addressesAt(place: string, { addresses, ipv6 } = this.#kernel.state(HOST)): readonly string[] {
    if (!isDevice(place)) return [place];
    return [...addresses, ...ipv6.addresses]
      .filter(({ dev }) => dev === place)
      .map(({ address }) => ipOf(address))
      .filter(isBindTarget);
  }

  /** The ports with addresses in the place of interfaces; none leads from one family to the other. */
  resolved(ports: readonly HostPort[]): readonly HostPort[] {
    if (!ports.some(isOnDevice)) return ports.filter(isOfOneFamily);
    const state = this.#kernel.state(HOST);
    return ports
      .flatMap((port) =>
        this.addressesAt(port.hostIp, state).map((hostIp) => ({ ...port, hostIp })),
      )
      .filter(isOfOneFamily);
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

  async #write(): Promise<void> {
    if (this.#held) return;
    const ports = this.resolved([...this.#ports.values()].flat());
    const filtersBridges = this.#kernel.sysctl(HOST, IPV6_BRIDGE_FILTER) === '1';
    const { restricted } = this.#ipForwarding;
    const links = restricted.ip || restricted.ip6 ? this.#kernel.links(HOST) : [];
    const policy = { restricted, foreignBridges: foreignBridges(links, [...this.#bridges.keys()]) };
    const state = { bridges: this.bridges, ports, filtersBridges, policy };
    const needed = TABLE_FAMILIES.filter((family) => this.#needsTable(family));
    await this.#tables.set(...needed.map((family) => hostRuleset(state, family)));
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
    return family === 'ip6' ? this.#hasIpv6 : this.#bridges.size + this.#ports.size > 0;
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
    await this.#forgetFlows([...this.#ports.values()].flat(), []);
  }

  /** A UDP flow that began before its rule would keep missing it for as long as packets come. */
  async #forgetFlows(old: readonly HostPort[], next: readonly HostPort[]): Promise<void> {
    const text = (port: HostPort) => JSON.stringify(port);
    const [before, after] = [new Set(old.map(text)), new Set(next.map(text))];
    const changed = [
      ...old.filter((port) => !after.has(text(port))),
      ...next.filter((port) => !before.has(text(port))),
    ];
    const udp = new Set(changed.filter((p) => p.protocol === 'udp').map((p) => p.hostPort));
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

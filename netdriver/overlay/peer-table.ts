import { ipOfMac } from '../base/ipv4.ts';
import { eachOf, inChunks, paced, unpaced } from '../base/steps.ts';
import type { NetworkConfig } from '../base/types.ts';
import type { Kernel, LinkOp, Netns, PeerEntries } from '../kernel/types.ts';
import { peerDifferences, peerOps, peerState } from './peers.ts';
import { deviceNames, subnetIndexOf } from './plan.ts';

/** The neighbour and FDB entries of an overlay's remote endpoints. Calls must not overlap. */
export class PeerTable {
  readonly #kernel: Kernel;
  #network: NetworkConfig;
  readonly #netns: Netns;
  /** The desired VTEP of each remote address. */
  readonly #vteps = new Map<string, string>();
  /** The kernel has a previous run's entries, which `load` has not read yet. */
  #isAdopted = false;
  /** A write failed, or a previous run wrote: differences are ours, not drift. */
  #isUnknown = false;
  #isSuspect = false;

  constructor(components: { kernel: Kernel }, init: { network: NetworkConfig; netns: Netns }) {
    this.#kernel = components.kernel;
    this.#network = init.network;
    this.#netns = init.netns;
  }

  setNetwork(network: NetworkConfig): void {
    this.#network = network;
  }

  addresses(): Iterable<string> {
    return this.#vteps.keys();
  }

  /** Keeps the kernel's peers until `update` removes them. */
  adopt(): void {
    this.#isAdopted = true;
    this.#isUnknown = true;
  }

  /** Reads the adopted peers, once. Call it before `addresses` and `update`. */
  async load(): Promise<void> {
    if (!this.#isAdopted) return;
    const entries = [...(await this.#read()).values()].flatMap(({ fdb }) => fdb);
    await paced(
      eachOf(entries, ({ mac, vtep }) => {
        const ip = ipOfMac(mac);
        if (subnetIndexOf(this.#network, ip) >= 0) this.#vteps.set(ip, vtep);
      }),
    );
    this.#isAdopted = false;
  }

  /** Has the next `repair` compare all entries. */
  suspect(): void {
    this.#isSuspect = true;
  }

  /** Sets the VTEPs of some addresses; undefined removes one. */
  async update(vteps: ReadonlyMap<string, string | undefined>): Promise<void> {
    const ops: LinkOp[] = [];
    const changed = [...vteps].filter(([ip, vtep]) => this.#vteps.get(ip) !== vtep);
    await paced(
      inChunks(changed, (chunk) => {
        const old = this.#stateOf(chunk);
        for (const [ip, vtep] of chunk) {
          if (vtep) this.#vteps.set(ip, vtep);
          else this.#vteps.delete(ip);
        }
        ops.push(...peerOps(old, this.#stateOf(chunk)));
      }),
    );
    await this.#apply(this.#isUnknown ? await this.#compare() : ops);
  }

  /** Resolves with the operations that undid external changes. */
  async repair(): Promise<LinkOp[]> {
    const isDrift = !this.#isUnknown;
    if (isDrift && !this.#isSuspect) return [];
    await this.load();
    const ops = await this.#compare();
    await this.#apply(ops);
    return isDrift ? ops : [];
  }

  /** What the kernel lacks or has in excess, for diagnostics. */
  differences(): LinkOp[] {
    if (!this.#kernel.hasNetns(this.#netns)) return [];
    const entriesOf = (dev: string) => [dev, this.#kernel.peerEntries(this.#netns, dev)] as const;
    const present = new Map(this.#devices().map(entriesOf));
    return unpaced(peerDifferences(this.#network, present, this.#vteps));
  }

  #stateOf(changes: readonly (readonly [ip: string, ...unknown[]])[]) {
    const known = changes.flatMap(([ip]) => {
      const vtep = this.#vteps.get(ip);
      return vtep ? [[ip, vtep] as const] : [];
    });
    return peerState(this.#network, known);
  }

  async #compare(): Promise<LinkOp[]> {
    this.#isSuspect = false;
    return paced(peerDifferences(this.#network, await this.#read(), this.#vteps));
  }

  async #apply(ops: readonly LinkOp[]): Promise<void> {
    const isRemoval = ({ op }: LinkOp) => op.startsWith('del-');
    const additions = ops.filter((op) => !isRemoval(op));
    this.#isUnknown = true;
    await this.#kernel.tryApply(this.#netns, ops.filter(isRemoval));
    await this.#kernel.apply(this.#netns, additions);
    this.#isUnknown = false;
  }

  async #read(): Promise<Map<string, PeerEntries>> {
    const entries = new Map<string, PeerEntries>();
    for (const dev of this.#devices()) {
      entries.set(dev, await this.#kernel.pacedPeerEntries(this.#netns, dev));
    }
    return entries;
  }

  #devices(): string[] {
    return this.#network.subnets
      .flatMap((_, index) => Object.values(deviceNames(index, this.#network)))
      .filter((name) => this.#kernel.hasLink(this.#netns, name));
  }
}

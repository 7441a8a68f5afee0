import type { GossipPeer } from '../../proto/gen/swarm/dispatcher.ts';
import { VXLAN_TABLE } from '../base/names.ts';
import type { Family } from '../kernel/nftables/rule-text.ts';
import { TableWriter } from '../kernel/nftables/table-writer.ts';
import { HOST, isKernelError, type Kernel } from '../kernel/types.ts';
import { type FilterState, filterRules, probedSet, SENDERS, sourcesOf } from './filter-rules.ts';
import { SourcePolicies } from './source-policies.ts';

export interface FilterSettings extends Pick<FilterState, 'probedPort'> {
  readonly isEnforced: boolean;
}

/** Keeps the table that counts, or drops, the VXLAN packets of hosts outside the swarm. */
export class MemberFilter {
  readonly #kernel: Kernel;
  readonly #table: TableWriter;
  readonly #policies: SourcePolicies;
  #socket: Pick<FilterState, 'family' | 'port'> | undefined;
  #peers: readonly GossipPeer[] | undefined;
  #settings: FilterSettings = { isEnforced: false };
  #dropsPings = false;
  #members: ReadonlySet<string> = new Set();
  #writing: Promise<void> = Promise.resolve();

  constructor(components: { readonly kernel: Kernel }) {
    this.#kernel = components.kernel;
    this.#table = new TableWriter(components, { netns: HOST });
    this.#policies = new SourcePolicies(components);
  }

  get peers(): readonly GossipPeer[] {
    return this.#peers ?? [];
  }

  get isEnforced(): boolean {
    return this.#settings.isEnforced;
  }

  get family(): Family {
    return this.#socket?.family ?? 'ip';
  }

  /** The non-members that have sent VXLAN in the last hour. */
  get senders(): string[] {
    return this.#recorded(SENDERS)
      .filter((ip) => !this.#members.has(ip))
      .sort();
  }

  /** The packets of non-members since the rules were last written. */
  get packets(): number {
    return this.#kernel.nftCounts(HOST, this.#name).get('input') ?? 0;
  }

  /** The hosts whose probes have reached the probed port. */
  get probedBy(): string[] {
    const { probedPort } = this.#settings;
    return probedPort === undefined ? [] : this.#recorded(probedSet(probedPort));
  }

  join(dataPathAddr: string, port: number): void {
    this.#socket = { family: dataPathAddr.includes(':') ? 'ip6' : 'ip', port };
    void this.#write();
  }

  learn(peers: readonly GossipPeer[]): void {
    if (peers === this.#peers) return;
    this.#peers = peers;
    void this.#write();
  }

  configure(settings: FilterSettings): void {
    const { isEnforced, probedPort } = this.#settings;
    if (settings.isEnforced === isEnforced && settings.probedPort === probedPort) return;
    this.#settings = settings;
    void this.#write();
  }

  /** Drops the pings of non-members while `work` runs. */
  async withoutPings<T>(work: () => Promise<T>): Promise<T> {
    this.#dropsPings = true;
    try {
      await this.#write();
      return await work();
    } finally {
      this.#dropsPings = false;
      void this.#write();
    }
  }

  /** Resolves when the kernel has all changes so far. A failed write is repeated. */
  written(): Promise<void> {
    return this.#writing.catch(() => this.#write());
  }

  /** To be awaited before a VXLAN socket opens. Rules that only count are no reason to fail. */
  async protect(): Promise<void> {
    await this.written().catch((error: unknown) => {
      if (this.isEnforced) throw error;
    });
  }

  /** Resolves with what others had changed. */
  async repair(): Promise<string | undefined> {
    await (this.#peers ? this.written() : this.#write());
    const damage = await this.#table.repair();
    if (this.#peers) await this.#policies.repair();
    return damage;
  }

  async leave(): Promise<void> {
    this.#socket = undefined;
    this.#peers = undefined;
    this.#members = new Set();
    await Promise.all([this.#table.set(), this.#policies.set(undefined)]);
    await removeFilter(this.#kernel);
  }

  get #name(): string {
    return `${this.family} ${VXLAN_TABLE}`;
  }

  #write(): Promise<void> {
    this.#writing = this.#sync();
    // `written` reports the failure.
    this.#writing.catch(() => {});
    return this.#writing;
  }

  /** Until the members are known, those of a previous run stay. After a reboot, nothing is let in. */
  async #sync(): Promise<void> {
    const socket = this.#socket;
    if (!socket) return;
    const { isEnforced, probedPort } = this.#settings;
    if (!this.#peers) {
      const isThere = this.#kernel.nftTables(HOST).includes(this.#name);
      if (isThere || !isEnforced) return;
    }
    const known = this.#peers?.flatMap((peer) => sourcesOf(peer, socket.family));
    this.#members = new Set(known ?? this.#policies.members);
    const members = [...this.#members];
    const drops = isEnforced ? 'all' : this.#dropsPings ? 'pings' : 'nothing';
    await Promise.all([
      this.#table.set(filterRules({ ...socket, members, drops, probedPort })),
      this.#policies.set(isEnforced ? { ...socket, members } : undefined),
    ]);
  }

  #recorded(set: string): string[] {
    if (!this.#socket) return [];
    try {
      return this.#kernel.nftAddresses(HOST, this.#name, set);
    } catch (error) {
      if (isKernelError(error, 'ENOENT')) return [];
      throw error;
    }
  }
}

export async function removeFilter(kernel: Kernel): Promise<void> {
  const present = kernel.nftTables(HOST).filter((name) => name.endsWith(` ${VXLAN_TABLE}`));
  for (const name of present) await kernel.removeNftTable(HOST, name);
  await new SourcePolicies({ kernel }).set(undefined);
}

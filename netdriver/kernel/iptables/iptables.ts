import { PolledFile } from '../../../common/system/storage/polled-file.ts';
import type { Namespaces } from '../namespaces.ts';
import type { Nft } from '../nftables/nft.ts';
import type { ProgramRunner } from '../process/programs.ts';
import { HOST, type Netns } from '../types.ts';
import { forwardingCalls } from './forwarding.ts';
import { hasLegacyFilter, legacyFilterDigest, TABLE_LISTS } from './legacy-tables.ts';

/** The filter tables of iptables-nft and ip6tables-nft. */
const NFT_TABLES = { 'ip filter': 'iptables-nft', 'ip6 filter': 'ip6tables-nft' } as const;

interface Components {
  readonly namespaces: Namespaces;
  readonly programs: ProgramRunner;
  readonly nft: Nft;
}

/**
 * The iptables filter tables. A namespace can have two: legacy and nftables-based. An absent table drops
 * nothing, and reading it must not create it.
 */
export class Iptables {
  readonly #components: Components;
  /**
   * The host's legacy digest at the last check; undefined after our own change, so that the next check
   * reports one.
   */
  #legacy: string | undefined = '';
  readonly #hostTables = Object.values(TABLE_LISTS).map((path) => new PolledFile(path));

  constructor(components: Components) {
    this.#components = components;
  }

  /** See `Kernel.forwardingDigest`. */
  digest(netns: Netns): string {
    const { namespaces, nft } = this.#components;
    const legacy = namespaces.inside(netns, legacyFilterDigest);
    const tables = Object.keys(NFT_TABLES).map((name) => nft.tableSync(netns, name)?.digest ?? '');
    return [legacy, ...tables].join(' ');
  }

  /** Whether the host's legacy tables changed since the previous call. */
  hasLegacyChanged(): boolean {
    const before = this.#legacy;
    // Most hosts have no legacy tables at all.
    this.#legacy = this.#components.namespaces.inside(HOST, () =>
      this.#hostTables.some((list) => list.read() !== '') ? legacyFilterDigest() : '',
    );
    return this.#legacy !== before;
  }

  /** See `Kernel.acceptForwarding`. */
  async acceptForwarding(
    netns: Netns,
    devices: readonly string[],
    accept: boolean,
  ): Promise<string[]> {
    const { namespaces, nft } = this.#components;
    const variants = [
      ...Object.entries(NFT_TABLES).flatMap(([name, variant]) =>
        nft.tables(netns).includes(name) ? [variant] : [],
      ),
      ...(['ip', 'ip6'] as const)
        .filter((family) => namespaces.inside(netns, () => hasLegacyFilter(family)))
        .map((family) => `${family}tables-legacy`),
    ];
    const changes: string[] = [];
    // If our rules are removed again, the digest may equal that of the last check.
    this.#legacy = undefined;
    for (const variant of variants) {
      const { program, rules } = await this.#list(netns, variant);
      for (const call of forwardingCalls(rules, devices, accept)) {
        await this.#run(netns, [program, '-w', ...call]);
        changes.push([program, ...call].join(' '));
      }
    }
    return changes;
  }

  /** With only one backend installed, the program may just be named `iptables`. */
  async #list(netns: Netns, variant: string): Promise<{ program: string; rules: string }> {
    for (const program of [variant, variant.replace(/-.*/, '')]) {
      // iptables refuses to list tables that have nft-only rules.
      const rules = await this.#run(netns, [program, '-S']).catch(() => '');
      if (rules) return { program, rules };
    }
    return { program: variant, rules: '' };
  }

  #run(netns: Netns, command: readonly string[]): Promise<string> {
    return this.#components.programs.run(netns, command);
  }
}

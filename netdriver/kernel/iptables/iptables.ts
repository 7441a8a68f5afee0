import type { Namespaces } from '../namespaces.ts';
import type { Nft } from '../nftables/nft.ts';
import type { ProgramRunner } from '../process/programs.ts';
import { HOST, type Netns } from '../types.ts';
import { forwardingCalls } from './forwarding.ts';
import { hasLegacyFilter, legacyFilterDigest } from './legacy-tables.ts';

/** Where iptables and ip6tables keep their filter tables when they are made on nftables. */
const NFT_TABLES = { 'ip filter': 'iptables-nft', 'ip6 filter': 'ip6tables-nft' } as const;

interface Components {
  readonly namespaces: Namespaces;
  readonly programs: ProgramRunner;
  readonly nft: Nft;
}

/**
 * The filter tables of iptables, of which a namespace can have two: the old one of the kernel, and one
 * in nftables. A table that is not there drops nothing, and is not made by looking at it.
 */
export class Iptables {
  readonly #components: Components;
  /** Of the host, at the last look; undefined after a change of our own, so that the next look tells of it. */
  #legacy: string | undefined = '';

  constructor(components: Components) {
    this.#components = components;
  }

  /** See `Kernel.forwardingDigest`. */
  digest(netns: Netns): string {
    const { namespaces, nft } = this.#components;
    const legacy = namespaces.inside(netns, legacyFilterDigest);
    const tables = Object.keys(NFT_TABLES).map((name) => nft.table(netns, name)?.digest ?? '');
    return [legacy, ...tables].join(' ');
  }

  /** Whether the old tables of the host changed since the call before. */
  hasLegacyChanged(): boolean {
    const before = this.#legacy;
    this.#legacy = this.#components.namespaces.inside(HOST, legacyFilterDigest);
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
    // Whoever takes our rules away again may leave the tables as the last look saw them.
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

  /** Where there is one kind of tables only, the program may have no other name than `iptables`. */
  async #list(netns: Netns, variant: string): Promise<{ program: string; rules: string }> {
    for (const program of [variant, variant.replace(/-.*/, '')]) {
      // It refuses tables with rules that only nft knows.
      const rules = await this.#run(netns, [program, '-S']).catch(() => '');
      if (rules) return { program, rules };
    }
    return { program: variant, rules: '' };
  }

  #run(netns: Netns, command: readonly string[]): Promise<string> {
    const { namespaces, programs } = this.#components;
    return programs.run(namespaces.path(netns), command);
  }
}

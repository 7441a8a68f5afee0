import { Coalescer } from '../../base/coalescer.ts';
import type { Kernel, Netns } from '../types.ts';
import type { RuleText } from './rule-text.ts';
import { nameOf, type Ruleset, renderChanges } from './ruleset.ts';
import { driftOf } from './table-state.ts';

type TableKernel = Pick<Kernel, 'nft' | 'nftTable' | 'removeNftTable'>;

/**
 * Keeps our nftables tables of a namespace equal to the latest rulesets. Rulesets set during a transaction
 * are coalesced into the next one.
 */
export class TableWriter {
  readonly #kernel: TableKernel;
  readonly #netns: Netns;
  readonly #writing = new Coalescer(() => this.#write());
  /** No table was written here yet, not even by a previous run. */
  #fresh: boolean;
  #written: readonly Ruleset[] = [];
  #wanted: readonly Ruleset[] = [];
  /** Digest of each table as written, recorded at the first check. */
  readonly #digests = new Map<string, string | undefined>();
  #isSuspect = false;
  #damage: string | undefined;

  constructor(components: { kernel: TableKernel }, init: { netns: Netns; fresh?: boolean }) {
    this.#kernel = components.kernel;
    this.#netns = init.netns;
    this.#fresh = init.fresh ?? false;
  }

  /** Resolves when these rulesets, or later ones, are applied. Our other tables are removed. */
  set(...rulesets: readonly (Ruleset | undefined)[]): Promise<void> {
    this.#wanted = rulesets.flatMap((ruleset) => ruleset ?? []);
    return this.#writing.run();
  }

  /** Rewrites tables that were changed externally. Resolves with a description of the drift, if any. */
  async repair(): Promise<string | undefined> {
    this.#isSuspect = true;
    await this.#writing.run();
    const damage = this.#damage;
    this.#damage = undefined;
    return damage;
  }

  async #write(): Promise<void> {
    if (this.#isSuspect) this.#look();
    this.#isSuspect = false;
    const [old, next] = [this.#written, this.#wanted];
    const kept = new Set(next.map(nameOf));
    for (const name of old.map(nameOf)) {
      if (!kept.has(name)) await this.#kernel.removeNftTable(this.#netns, name);
    }
    const script = renderChanges(old, next, { fresh: this.#fresh });
    if (script) await this.#run(script, next);
    this.#written = next;
  }

  async #run(script: RuleText, next: readonly Ruleset[]): Promise<void> {
    const isChange = this.#written.length > 0;
    // After a failure the tables' state is unknown, so the next write replaces them whole.
    this.#fresh = false;
    this.#written = [];
    this.#digests.clear();
    try {
      await this.#kernel.nft(this.#netns, script);
    } catch (error) {
      // The objects that the diff refers to may have been deleted.
      if (!isChange) throw error;
      await this.#kernel.nft(this.#netns, renderChanges([], next));
    }
  }

  #look(): void {
    const damages = this.#written.map((ruleset) => this.#damageOf(ruleset));
    this.#written = this.#written.filter((_, index) => !damages[index]);
    this.#damage = damages.filter(Boolean).join('; ') || undefined;
  }

  #damageOf(ruleset: Ruleset): string | undefined {
    const name = nameOf(ruleset);
    const state = this.#kernel.nftTable(this.#netns, name);
    const digest = this.#digests.get(name);
    const isChanged = digest !== undefined && digest !== state?.digest;
    this.#digests.set(name, state?.digest);
    return driftOf(ruleset, state) ?? (isChanged ? `table ${name} was changed` : undefined);
  }
}

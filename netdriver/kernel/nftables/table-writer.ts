import { Coalescer } from '../../base/coalescer.ts';
import type { Kernel, Netns } from '../types.ts';
import type { RuleText } from './rule-text.ts';
import { nameOf, type Ruleset, renderChanges } from './ruleset.ts';
import { driftOf } from './table-state.ts';

type TableKernel = Pick<Kernel, 'nft' | 'nftTable' | 'removeNftTable'>;

/**
 * Keeps our nftables tables of a namespace, of one family or both, equal to the last rulesets that it
 * was given. While one transaction runs, later rulesets wait, and all that wait become one transaction.
 */
export class TableWriter {
  readonly #kernel: TableKernel;
  readonly #netns: Netns;
  readonly #writing = new Coalescer(() => this.#write());
  /** Nobody has written here yet, nor an earlier life of this program. */
  #fresh: boolean;
  #written: readonly Ruleset[] = [];
  #wanted: readonly Ruleset[] = [];
  /** Of each table as it was written, once somebody looked. */
  readonly #digests = new Map<string, string | undefined>();
  #isSuspect = false;
  #damage: string | undefined;

  constructor(components: { kernel: TableKernel }, init: { netns: Netns; fresh?: boolean }) {
    this.#kernel = components.kernel;
    this.#netns = init.netns;
    this.#fresh = init.fresh ?? false;
  }

  /** Resolves when the tables are as given here, or as given later still. Others of ours are removed. */
  set(...rulesets: readonly (Ruleset | undefined)[]): Promise<void> {
    this.#wanted = rulesets.flatMap((ruleset) => ruleset ?? []);
    return this.#writing.run();
  }

  /**
   * Reads the tables, and writes anew what others changed. Resolves with what was wrong, or with
   * undefined.
   */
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
    // After a failure nothing is known about the tables, so the next ones are written whole.
    this.#fresh = false;
    this.#written = [];
    this.#digests.clear();
    try {
      await this.#kernel.nft(this.#netns, script);
    } catch (error) {
      // Perhaps what was to be changed is not there any more.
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

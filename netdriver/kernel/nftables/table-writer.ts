import type { Steps } from '../../../common/async/time-slices.ts';
import { Coalescer } from '../../base/coalescer.ts';
import { DirtyKeys } from '../../base/dirty-keys.ts';
import { inChunks, paced } from '../../base/steps.ts';
import type { Kernel, Netns } from '../types.ts';
import type { RuleText } from './rule-text.ts';
import {
  changedInPlace,
  nameOf,
  type Ruleset,
  type RulesetPart,
  renderChanges,
  renderParts,
} from './ruleset.ts';
import { driftOf } from './table-state.ts';

type TableKernel = Pick<Kernel, 'nft' | 'nftTable' | 'removeNftTable'>;

interface PartChange {
  readonly old?: RulesetPart | undefined;
  readonly next?: RulesetPart | undefined;
}

/** Parts per step; one may have dozens of rules. */
const PARTS_PER_STEP = 50;

/**
 * Keeps our nftables tables of a namespace equal to the latest rulesets. Rulesets set during a transaction
 * are coalesced into the next one. Of a table's parts, only those that were set are compared.
 */
export class TableWriter {
  readonly #kernel: TableKernel;
  readonly #netns: Netns;
  readonly #writing = new Coalescer(() => this.#write());
  /** No table was written here yet, not even by a previous run. */
  #fresh: boolean;
  #written: readonly Ruleset[] = [];
  #wanted: readonly Ruleset[] = [];
  readonly #writtenParts = new Map<string, RulesetPart>();
  readonly #wantedParts = new Map<string, RulesetPart>();
  readonly #dirtyParts = new DirtyKeys();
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

  /** Replaces or removes a part of the table of its family. Call `set` to write it. */
  setPart(id: string, part: RulesetPart | undefined): void {
    if (part) this.#wantedParts.set(id, part);
    else this.#wantedParts.delete(id);
    this.#dirtyParts.add([id]);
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
    if (this.#isSuspect) await this.#look();
    const next = this.#wanted;
    const kept = new Set(next.map(nameOf));
    for (const name of this.#written.map(nameOf)) {
      if (!kept.has(name)) await this.#kernel.removeNftTable(this.#netns, name);
    }
    const old = this.#written.filter((ruleset) => kept.has(nameOf(ruleset)));
    // After a failure the tables' state is unknown, so the next write replaces them whole.
    this.#written = [];
    const script = await paced(this.#render(old, next, this.#takeParts()));
    if (script) await this.#run(script, old, next);
    this.#written = next;
  }

  #takeParts(): PartChange[] {
    return this.#dirtyParts.take().map((id) => {
      const [old, next] = [this.#writtenParts.get(id), this.#wantedParts.get(id)];
      if (next) this.#writtenParts.set(id, next);
      else this.#writtenParts.delete(id);
      return { old, next };
    });
  }

  *#render(
    old: readonly Ruleset[],
    next: readonly Ruleset[],
    changes: readonly PartChange[],
  ): Steps<RuleText> {
    const parts = new Map<Ruleset, RuleText[]>();
    for (const ruleset of next) {
      const texts: RuleText[] = [];
      const render = (chunk: readonly PartChange[]) => {
        const sideOf = (side: keyof PartChange) => chunk.flatMap((change) => change[side] ?? []);
        texts.push(renderParts(ruleset, sideOf('old'), sideOf('next')));
      };
      const all = () => [...this.#writtenParts.values()].map((part) => ({ next: part }));
      yield* inChunks(changedInPlace(old, ruleset) ? changes : all(), render, PARTS_PER_STEP);
      parts.set(ruleset, texts);
    }
    return renderChanges(old, next, { fresh: this.#fresh, parts });
  }

  async #run(script: RuleText, old: readonly Ruleset[], next: readonly Ruleset[]): Promise<void> {
    this.#fresh = false;
    this.#digests.clear();
    try {
      await this.#kernel.nft(this.#netns, script);
    } catch (error) {
      // The objects that the diff refers to may have been deleted.
      if (old.length === 0) throw error;
      await this.#kernel.nft(this.#netns, await paced(this.#render([], next, [])));
    }
  }

  async #look(): Promise<void> {
    this.#isSuspect = false;
    const damages: (string | undefined)[] = [];
    for (const ruleset of this.#written) damages.push(await this.#damageOf(ruleset));
    this.#written = this.#written.filter((_, index) => !damages[index]);
    this.#damage = damages.filter(Boolean).join('; ') || undefined;
  }

  async #damageOf(ruleset: Ruleset): Promise<string | undefined> {
    const name = nameOf(ruleset);
    const state = await this.#kernel.nftTable(this.#netns, name);
    const digest = this.#digests.get(name);
    const isChanged = digest !== undefined && digest !== state?.digest;
    this.#digests.set(name, state?.digest);
    const drift = driftOf(ruleset, state, [...this.#writtenParts.values()]);
    return drift ?? (isChanged ? `table ${name} was changed` : undefined);
  }
}

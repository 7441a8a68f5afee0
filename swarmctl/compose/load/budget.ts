import { COMPOSE_LIMITS } from '../../../common/limits/compose.ts';
import { type Limit, limitExceeded } from '../../../common/limits/limit.ts';
import type { ComposeError } from '../compose-error.ts';
import { errorAt, isList, isMapping, type Position, type Tree } from './tree.ts';

/** Bounds what a project expands to, so that a small file cannot exhaust time or memory. */
export class Budget {
  readonly #used = { documents: 0, values: 0, characters: 0 };

  spend(what: 'documents' | 'values' | 'characters', amount: number, at: Position): void {
    this.#used[what] += amount;
    const limit = COMPOSE_LIMITS[what];
    if (this.#used[what] > limit.max) throw overLimit(limit, this.#used[what], at);
  }

  /** For a tree that is used once more. */
  spendTree({ value }: Tree, at: Position): void {
    this.spend('values', 1, at);
    if (typeof value === 'string') this.spend('characters', value.length, at);
    else if (isList(value)) for (const item of value) this.spendTree(item, at);
    else if (isMapping(value)) {
      for (const [key, entry] of value) {
        this.spend('characters', key.length, at);
        this.spendTree(entry, at);
      }
    }
  }
}

export function overLimit(limit: Limit, amount: number, at: Position): ComposeError {
  return errorAt(at, limitExceeded(limit, 'too large', amount).message);
}

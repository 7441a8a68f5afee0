import { errorMessage } from '../../common/base/errors.ts';
import type { Result } from '../support/summary.ts';
import type { LongTest } from './long-tests.ts';
import { type PassRecord, passedWhole } from './record.ts';

export interface ProgressOptions {
  readonly tests: readonly LongTest[];
  readonly record: PassRecord;
  readonly keyOf: (test: LongTest) => string;
  /** Also runs the tests that the record has. */
  readonly rerun: boolean;
  /** A source of the test that was written since the run began. */
  readonly changedInput: (test: LongTest) => string | undefined;
}

/** Which of the selected tests remain to be run. Keeps the record up to date as they end. */
export class Progress {
  readonly pending: readonly LongTest[];
  readonly #options: ProgressOptions;
  readonly #keys: ReadonlyMap<LongTest, string>;
  readonly #notes: string[] = [];
  #recorded = 0;

  constructor(options: ProgressOptions) {
    const { tests, record, keyOf, rerun } = options;
    this.#options = options;
    this.#keys = new Map(tests.map((test) => [test, keyOf(test)]));
    this.pending = tests.filter((test) => rerun || !record.has(this.#keyOf(test), test.file));
  }

  ended(test: LongTest, results: readonly Result[]): void {
    let obstacle: string | undefined;
    try {
      obstacle = this.#update(test, results);
    } catch (error) {
      obstacle = errorMessage(error);
    }
    if (obstacle) this.#notes.push(`Not recorded: ${test.file}: ${obstacle}`);
  }

  summary(): string {
    const earlier = this.#options.tests.length - this.pending.length;
    const remaining = this.pending.length - this.#recorded;
    const counts = `Files: ${this.#recorded} passed now, ${earlier} passed earlier on this code, ${remaining} remaining`;
    return [...this.#notes, earlier > 0 ? `${counts}; --rerun runs them all` : counts].join('\n');
  }

  /** Returns why a test that did not fail is not recorded. */
  #update(test: LongTest, results: readonly Result[]): string | undefined {
    const { record, changedInput } = this.#options;
    if (results.some(({ outcome }) => outcome === 'failed')) {
      record.delete(this.#keyOf(test));
      return undefined;
    }
    if (!passedWhole(results)) return 'not all of its tests ran';
    const changed = changedInput(test);
    if (changed) return `${changed} changed during the run`;
    record.add(this.#keyOf(test), test.file);
    this.#recorded++;
    return undefined;
  }

  #keyOf(test: LongTest): string {
    return this.#keys.get(test) as string;
  }
}

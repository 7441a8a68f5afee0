import { booleanOf } from '../../base/boolean.ts';
import { invalid, type SwarmError } from '../../base/errors.ts';
import { parseSize } from '../../formats/units.ts';

export type LogOptionValues = Readonly<Record<string, string>>;

function invalidLogOption(key: string, text: string, expected: string): SwarmError {
  return invalid(`invalid ${key}: '${text}': expected ${expected}`);
}

/** Typed access to a driver's options. The keys that a driver reads are the keys that it supports. */
export class OptionReader {
  /** By option. */
  readonly warnings = new Map<string, string>();
  readonly #values: LogOptionValues;
  readonly #known = new Set<string>();

  constructor(values: LogOptionValues) {
    this.#values = values;
  }

  text(key: string): string | undefined {
    this.#known.add(key);
    return this.#values[key];
  }

  /** Throws SWM_INVALID_ARGUMENT if `parse` returns undefined for the option's value. */
  parsed<T>(key: string, expected: string, parse: (text: string) => T | undefined): T | undefined {
    const text = this.text(key);
    if (text === undefined) return undefined;
    const value = parse(text.trim());
    if (value === undefined) throw invalidLogOption(key, text, expected);
    return value;
  }

  boolean(key: string): boolean | undefined {
    return this.parsed(key, 'true or false', (text) => text !== '' && booleanOf(text));
  }

  integer(key: string, min: number, max = Number.POSITIVE_INFINITY): number | undefined {
    const range = Number.isFinite(max) ? `from ${min} to ${max}` : `of at least ${min}`;
    return this.parsed(key, `a whole number ${range}`, (text) => {
      const number = Number(text || Number.NaN);
      return Number.isInteger(number) && number >= min && number <= max ? number : undefined;
    });
  }

  /** -1 is unlimited. */
  size(key: string): number | undefined {
    return this.parsed(key, 'a size such as 512k, 1.5m or 10MiB', (text) =>
      text === '-1' ? Number.POSITIVE_INFINITY : parseSize(text) || undefined,
    );
  }

  oneOf<T extends string>(key: string, words: readonly T[]): T | undefined {
    if (!this.text(key)) return undefined;
    return this.parsed(key, words.join(', '), (text) => words.find((word) => word === text));
  }

  /** Warns if the option is set. */
  ignore(key: string, reason: string): void {
    if (this.text(key) === undefined) return;
    this.warnings.set(key, `The log option ${key} has no effect: ${reason}.`);
  }

  refuseUnknown(driver: string): void {
    const unknown = Object.keys(this.#values).find((key) => !this.#known.has(key));
    if (unknown === undefined) return;
    const message = `unknown log opt '${unknown}' for ${driver} log driver`;
    throw invalid(message, `Its options are ${[...this.#known].sort().join(', ')}.`);
  }
}

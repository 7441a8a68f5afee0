import { invalid } from '../../base/errors.ts';
import { bigIntOf, exactInteger, isNumber } from './large-integer.ts';

const STRING_MAP = 'an object with string values';
const INT64 = { min: -(2n ** 63n), max: 2n ** 63n - 1n };
const UINT64 = { min: 0n, max: 2n ** 64n - 1n };

/**
 * Typed, field-by-field access to a JSON object from a client. As in Docker, `null` equals absent
 * and field names are case-insensitive. Every getter throws SWM_INVALID_ARGUMENT naming the field.
 */
export class JsonReader {
  readonly #fields: Readonly<Record<string, unknown>>;
  readonly #path: string;
  /** Maps a lower-case field name to the client's last spelling of it; undefined for a map. */
  readonly #spellings: ReadonlyMap<string, string> | undefined;

  /** `isMap`: the keys are user-defined and case-sensitive. */
  constructor(fields: Readonly<Record<string, unknown>>, path = '', { isMap = false } = {}) {
    this.#fields = fields;
    this.#path = path;
    this.#spellings = isMap
      ? undefined
      : new Map(Object.keys(fields).map((name) => [name.toLowerCase(), name]));
  }

  /** The field names in the client's spelling. */
  get names(): string[] {
    return Object.keys(this.#fields);
  }

  has(key: string): boolean {
    return this.value(key) !== undefined;
  }

  /** The raw value, of any type. */
  value(key: string): unknown {
    const name = this.#spellings ? (this.#spellings.get(key.toLowerCase()) ?? '') : key;
    return Object.hasOwn(this.#fields, name) ? (this.#fields[name] ?? undefined) : undefined;
  }

  string(key: string): string {
    return this.optionalString(key) ?? '';
  }

  optionalString(key: string): string | undefined {
    const value = this.value(key);
    if (value === undefined || typeof value === 'string') return value;
    return this.#fail(key, 'a string', value);
  }

  boolean(key: string): boolean {
    return this.optionalBoolean(key) ?? false;
  }

  optionalBoolean(key: string): boolean | undefined {
    const value = this.value(key);
    if (value === undefined || typeof value === 'boolean') return value;
    return this.#fail(key, 'true or false', value);
  }

  /** An int64. Beyond 2^53, see `exactInteger`. */
  integer(key: string): number {
    return this.optionalInteger(key) ?? 0;
  }

  optionalInteger(key: string): number | undefined {
    return this.#integer(key, INT64);
  }

  /** A uint64. */
  count(key: string): number {
    return this.optionalCount(key) ?? 0;
  }

  optionalCount(key: string): number | undefined {
    const value = this.#integer(key, UINT64);
    if (value !== undefined && value < 0) return this.#fail(key, 'a non-negative integer', value);
    return value;
  }

  number(key: string): number {
    const value = this.value(key);
    if (value === undefined) return 0;
    if (!isNumber(value)) return this.#fail(key, 'a number', value);
    return Number.isFinite(+value) ? +value : this.#fail(key, 'a finite number', value);
  }

  strings(key: string): string[] {
    return this.#list(key).map((item) => {
      if (typeof item === 'string') return item;
      return this.#fail(key, 'a list of strings', item);
    });
  }

  /** Like `strings`, but also accepts a single string. */
  words(key: string): string[] {
    const value = this.value(key);
    return typeof value === 'string' ? [value] : this.strings(key);
  }

  stringMap(key: string): Record<string, string> {
    const map = this.map(key);
    const pairs = map.names.map((name) => {
      const value = map.value(name);
      return [name, typeof value === 'string' ? value : this.#fail(key, STRING_MAP, value)];
    });
    return Object.fromEntries(pairs);
  }

  /** An object with user-defined keys; empty when absent. */
  map(key: string): JsonReader {
    const value = this.value(key) ?? {};
    return new JsonReader(this.#object(key, value), `${this.#path}${key}.`, { isMap: true });
  }

  object(key: string): JsonReader | undefined {
    const value = this.value(key);
    return value === undefined ? undefined : this.#reader(key, value, key);
  }

  objects(key: string): JsonReader[] {
    return this.#list(key).map((item, i) => this.#reader(key, item, `${key}[${i}]`));
  }

  /** Decodes base64. */
  bytes(key: string): Buffer {
    const text = this.string(key);
    if (!/^[A-Za-z0-9+/\s]*(={1,2}\s*)?$/.test(text)) this.#fail(key, 'base 64', text);
    return Buffer.from(text, 'base64');
  }

  fail(key: string, wanted: string): never {
    return this.#fail(key, wanted, this.value(key));
  }

  #integer(key: string, { min, max }: typeof INT64): number | undefined {
    const value = this.value(key);
    if (value === undefined) return undefined;
    if (!isNumber(value) || Number.isNaN(value) || value % 1)
      return this.#fail(key, 'an integer', value);
    if (Number.isSafeInteger(value)) return value + 0; // no negative zero
    const exact = Number.isFinite(+value) ? bigIntOf(value) : undefined;
    if (exact !== undefined && exact >= min && exact <= max) return exactInteger(exact);
    return this.#fail(key, `an integer between ${min} and ${max}`, value);
  }

  #reader(key: string, value: unknown, name: string): JsonReader {
    return new JsonReader(this.#object(key, value), `${this.#path}${name}.`);
  }

  #object(key: string, value: unknown): Record<string, unknown> {
    if (typeof value !== 'object' || value === null || Array.isArray(value) || isNumber(value)) {
      return this.#fail(key, 'an object', value);
    }
    return value as Record<string, unknown>;
  }

  #list(key: string): unknown[] {
    const value = this.value(key);
    if (value === undefined) return [];
    return Array.isArray(value) ? value : this.#fail(key, 'a list', value);
  }

  #fail(key: string, wanted: string, found: unknown): never {
    const text = isNumber(found) ? String(found) : JSON.stringify(found);
    const shown = (text ?? 'nothing').slice(0, 80);
    throw invalid(`invalid JSON: ${this.#path}${key} must be ${wanted}, found ${shown}`);
  }
}

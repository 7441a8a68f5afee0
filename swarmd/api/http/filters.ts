import type { FastifyRequest } from 'fastify';
import { booleanOf } from '../../../common/base/boolean.ts';
import { invalid } from '../../../common/base/errors.ts';
import { splitOnce } from '../../../common/base/text.ts';
import { withinPatternLimit } from '../../../common/docker/user-pattern.ts';
import { checkJsonLimits } from '../../../common/formats/json/limits.ts';
import { REQUEST_LIMITS } from '../../../common/limits/http.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { Query } from './query.ts';

/**
 * The `filters` of a list request: {"label":{"a=b":true}}, or {"label":["a=b"]} from old clients.
 * A key that was not given lets everything pass; several values of one key are alternatives, except
 * labels, which must all be there.
 */
export class Filters {
  readonly #values: ReadonlyMap<string, readonly string[]>;
  /** So that matching an object does not take longer with more values. */
  readonly #indexes = new Map<string, { values: Set<string>; lengths: number[] }>();

  /**
   * `words` has all values of the keys that have but a few; they are taken in upper case too, and an empty
   * one says nothing. Throws SWM_INVALID_ARGUMENT on bad JSON, and on keys and words that are not known.
   */
  constructor(
    request: FastifyRequest,
    known: readonly string[],
    words: Readonly<Record<string, readonly string[]>> = {},
  ) {
    const values = parse(new Query(request).string('filters'));
    for (const key of values.keys()) {
      if (!known.includes(key)) throw invalid(`invalid filter '${key}'`);
    }
    checkLimit(REQUEST_LIMITS.filterValues, 'filters', [...values.values()].flat().length);
    for (const [key, all] of Object.entries(words)) {
      values.set(key, knownWords(key, values.get(key) ?? [], all));
    }
    this.#values = values;
    for (const [key, all] of values) {
      const lengths = new Set(all.map(({ length }) => length));
      this.#indexes.set(key, { values: new Set(all), lengths: [...lengths] });
    }
  }

  has(key: string): boolean {
    return this.values(key).length > 0;
  }

  values(key: string): readonly string[] {
    return this.#values.get(key) ?? [];
  }

  is(key: string, value: string): boolean {
    return !this.has(key) || this.#includes(key, value);
  }

  anyOf(key: string, values: readonly string[]): boolean {
    return !this.has(key) || values.some((value) => this.#includes(key, value));
  }

  prefix(key: string, value: string): boolean {
    if (!this.has(key)) return true;
    const lengths = this.#indexes.get(key)?.lengths ?? [];
    return lengths.some((length) => this.#includes(key, value.slice(0, length)));
  }

  /** `items.filter(predicate)` with a CPU limit, since filters can be patterns that backtrack. */
  select<T>(items: readonly T[], predicate: (item: T) => boolean): T[] {
    const work = () => items.filter(predicate);
    return [...this.#values.keys()].some((key) => this.has(key))
      ? withinPatternLimit('filters', work)
      : work();
  }

  /** The value is a regular expression, or a part of the name. To be called inside `select`. */
  pattern(key: string, names: readonly string[]): boolean {
    if (!this.has(key)) return true;
    return this.values(key).some((wanted) => names.some((name) => matches(wanted, name)));
  }

  labels(key: string, labels: Readonly<Record<string, string>>): boolean {
    return this.values(key).every((wanted) => hasLabel(labels, wanted));
  }

  /** Of an object of the swarm: its managers take `name=` for `name`. */
  swarmLabels(key: string, labels: Readonly<Record<string, string>>): boolean {
    return this.values(key).every((wanted) => hasLabel(labels, wanted.replace(/^([^=]+)=$/, '$1')));
  }

  /** `undefined` when the filter is not given. */
  boolean(key: string): boolean | undefined {
    if (!this.has(key)) return undefined;
    const words = this.values(key).map(booleanOf);
    const yes = words.includes(true);
    const no = words.includes(false);
    if (yes === no) throw invalid(`invalid filter '${key}=${this.values(key).join(',')}'`);
    return yes;
  }

  #includes(key: string, value: string): boolean {
    return this.#indexes.get(key)?.values.has(value) ?? false;
  }
}

function knownWords(
  key: string,
  values: readonly string[],
  all: readonly string[],
): readonly string[] {
  const given = values.filter((value) => value !== '');
  const unknown = given.find((value) => !all.includes(value.toLowerCase()));
  if (unknown === undefined) return given.map((value) => value.toLowerCase());
  throw invalid(`Invalid ${key} filter: '${unknown}': must be one of ${all.join(', ')}`);
}

/** `name` or `name=value`. */
export function hasLabel(labels: Readonly<Record<string, string>>, wanted: string): boolean {
  const [name, value] = splitOnce(wanted, '=');
  return Object.hasOwn(labels, name) && (value === undefined || labels[name] === value);
}

function matches(pattern: string, text: string): boolean {
  if (text.includes(pattern)) return true;
  checkLimit(REQUEST_LIMITS.pattern, 'filters', pattern.length);
  try {
    return new RegExp(pattern).test(text);
  } catch {
    return false;
  }
}

/** `null` says nothing, as a filter and as a value: clients send it for an empty map. */
function parse(text: string): Map<string, readonly string[]> {
  if (text === '') return new Map();
  checkJsonLimits(text, 'filters');
  let json: unknown;
  try {
    json = JSON.parse(text) ?? {};
  } catch {
    throw invalid(`invalid filter: "${text}" is not JSON`);
  }
  if (typeof json !== 'object' || Array.isArray(json)) {
    throw invalid(`invalid filter: "${text}" is not an object`);
  }
  return new Map(Object.entries(json as object).map(([key, value]) => [key, valuesOf(key, value)]));
}

function valuesOf(key: string, value: unknown): readonly string[] {
  if (Array.isArray(value) && value.every((item) => typeof item === 'string'))
    return [...new Set(value)];
  const isMap = typeof value === 'object' && !Array.isArray(value);
  // That a value is there counts, and not whether it is true.
  if (isMap && Object.values(value ?? {}).every(isFlag)) return Object.keys(value ?? {});
  throw invalid(`invalid filter '${key}'`);
}

const isFlag = (value: unknown): boolean => typeof value === 'boolean' || value === null;

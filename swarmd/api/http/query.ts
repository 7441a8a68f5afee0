import type { FastifyRequest } from 'fastify';
import { invalid } from '../../../common/base/errors.ts';
import { checkJsonLimits } from '../../../common/formats/json/limits.ts';
import { REQUEST_LIMITS } from '../../../common/limits/http.ts';
import { checkLimit, type Limit } from '../../../common/limits/limit.ts';

/** The query string of a request, value by value. A key given twice counts once, the first. */
export class Query {
  readonly #values: Record<string, unknown>;

  constructor(request: FastifyRequest) {
    this.#values = (request.query ?? {}) as Record<string, unknown>;
  }

  has(key: string): boolean {
    return this.#values[key] !== undefined;
  }

  string(key: string): string {
    return this.strings(key)[0] ?? '';
  }

  strings(key: string): string[] {
    const value = this.#values[key];
    const texts = (Array.isArray(value) ? value : value === undefined ? [] : [value]) as string[];
    for (const { length } of texts) checkLimit(REQUEST_LIMITS.queryValue, key, length);
    return texts;
  }

  /** As Docker reads flags: anything but nothing, 0, no, false and none is true. */
  flag(key: string): boolean {
    return !['', '0', 'no', 'false', 'none'].includes(this.string(key).trim().toLowerCase());
  }

  integer(key: string): number | undefined {
    const text = this.string(key);
    if (text === '') return undefined;
    if (!/^-?\d{1,15}$/.test(text)) {
      throw invalid(
        `invalid value for ${key}: expected an integer of at most 15 digits, found "${text}"`,
      );
    }
    return Number(text);
  }

  count(key: string, limit: Limit, fallback = 0): number {
    const count = this.integer(key) ?? fallback;
    if (count < 0) throw invalid(`invalid value for ${key}: ${count} is negative`);
    checkLimit(limit, key, count);
    return count;
  }

  /** Undefined when it is missing. */
  json(key: string): unknown {
    return this.jsons(key)[0];
  }

  /** The values of a key that may be given several times. */
  jsons(key: string): unknown[] {
    return this.strings(key)
      .filter(Boolean)
      .map((text) => {
        checkJsonLimits(text, key);
        try {
          return JSON.parse(text);
        } catch {
          throw invalid(`invalid value for ${key}: expected JSON, found "${text}"`);
        }
      });
  }

  /** The version of the object that an update starts from. */
  version(kind: string): number {
    const text = this.string('version');
    if (!/^\d{1,15}$/.test(text)) throw invalid(`invalid ${kind} version '${text}'`);
    return Number(text);
  }
}

import { abbreviate } from '../base/abbreviate.ts';
import { LOG_LIMITS } from '../limits/log.ts';

export type LogValue = string | number | boolean | null | LogValue[] | LogFields;
export interface LogFields {
  [name: string]: LogValue | undefined;
}

const OMITTED = '[omitted]';
const UNREADABLE = '[unreadable]';
/** What each string may still use after an event has spent its budget. */
const SHORT_TEXT = 200;

/** A bounded copy of any value as plain JSON data. Never throws. */
export function logValue(value: unknown): LogValue | undefined {
  return new Copier().copy(() => value);
}

class Copier {
  readonly #ancestors: object[] = [];
  #values: number = LOG_LIMITS.values.max;
  #characters: number = LOG_LIMITS.eventText.max;

  /** Takes a function, since getters, proxies and `toJSON` can throw. */
  copy(read: () => unknown): LogValue | undefined {
    this.#values -= 1;
    try {
      const value = read();
      if (typeof value === 'object') return value && this.#nested(value);
      if (value === undefined || typeof value === 'function') return undefined;
      if (typeof value === 'number' || typeof value === 'boolean') return value;
      return this.#text(String(value));
    } catch {
      return UNREADABLE;
    }
  }

  #text(text: string): string {
    const max = Math.max(SHORT_TEXT, Math.min(LOG_LIMITS.text.max, this.#characters));
    this.#characters -= Math.min(text.length, max);
    return abbreviate(text, max);
  }

  #nested(value: object): LogValue | undefined {
    if (this.#ancestors.includes(value)) return '[circular]';
    if (this.#ancestors.length >= LOG_LIMITS.depth.max) return OMITTED;
    this.#ancestors.push(value);
    try {
      if (value instanceof Error) return this.#error(value);
      if (ArrayBuffer.isView(value)) return `[${value.byteLength} bytes]`;
      if (Array.isArray(value)) return this.#items(value);
      const { toJSON } = value as { toJSON?: unknown };
      if (typeof toJSON === 'function') return this.copy(() => toJSON.call(value));
      return this.#fields(value, Object.keys(value));
    } finally {
      this.#ancestors.pop();
    }
  }

  #items(items: readonly unknown[]): LogValue[] {
    const copies: LogValue[] = [];
    for (let index = 0; index < items.length; index++) {
      if (this.#values <= 0) return [...copies, OMITTED];
      copies.push(this.copy(() => items[index]) ?? null);
    }
    return copies;
  }

  #fields(object: object, names: readonly string[]): LogFields {
    const entries: [string, LogValue | undefined][] = [];
    for (const name of names) {
      if (this.#values <= 0) return Object.fromEntries([...entries, ['…', OMITTED]]);
      entries.push([this.#text(name), this.copy(() => Reflect.get(object, name))]);
    }
    return Object.fromEntries(entries);
  }

  /** The fields that pino's own serializer writes. */
  #error(error: Error): LogFields {
    const joined = (name: 'message' | 'stack', separator: string) =>
      this.copy(() =>
        causesOf(error)
          .map((cause) => abbreviate(String(cause[name] ?? ''), LOG_LIMITS.text.max))
          .join(separator),
      );
    const names = Object.keys(error).filter((name) => !/^(type|message|stack)$/.test(name));
    return {
      type: this.copy(() => error.constructor.name),
      message: joined('message', ': '),
      stack: joined('stack', '\ncaused by: '),
      aggregateErrors: this.copy(() =>
        error instanceof AggregateError ? error.errors : undefined,
      ),
      ...this.#fields(error, names),
    };
  }
}

function causesOf(error: Error): Error[] {
  const chain = [error];
  for (let { cause } = error; cause instanceof Error; { cause } = cause) {
    if (chain.includes(cause) || chain.length >= LOG_LIMITS.depth.max) break;
    chain.push(cause);
  }
  return chain;
}

/**
 * A multimap whose values are replaced per owner, such as the rules of a chain by service. Several owners may
 * have one key, so the order in which they hand it over does not matter.
 */
export class Contributions<T> {
  /** Arrays, because nearly all keys have one owner and a Map is several times as large. */
  readonly #byKey = new Map<string, { readonly owner: string; value: T }[]>();
  readonly #keysByOwner = new Map<string, readonly string[]>();

  /** Replaces the owner's values. Returns the keys that it had or has. */
  set(owner: string, values: ReadonlyMap<string, T>): string[] {
    const old = new Set(this.#keysByOwner.get(owner));
    for (const key of old) {
      if (values.has(key)) continue;
      const others = (this.#byKey.get(key) ?? []).filter((one) => one.owner !== owner);
      if (others.length > 0) this.#byKey.set(key, others);
      else this.#byKey.delete(key);
    }
    for (const [key, value] of values) {
      const all = this.#byKey.get(key);
      const own = old.delete(key) ? all?.find((one) => one.owner === owner) : undefined;
      if (own) own.value = value;
      else if (all) all.push({ owner, value });
      else this.#byKey.set(key, [{ owner, value }]);
    }
    if (values.size > 0) this.#keysByOwner.set(owner, [...values.keys()]);
    else this.#keysByOwner.delete(owner);
    return [...old, ...values.keys()];
  }

  /** In the order in which their owners got the key. */
  get(key: string): T[] {
    return (this.#byKey.get(key) ?? []).map(({ value }) => value);
  }

  has(key: string): boolean {
    return this.#byKey.has(key);
  }

  keys(): Iterable<string> {
    return this.#byKey.keys();
  }

  /** The number of keys. */
  get size(): number {
    return this.#byKey.size;
  }
}

/** The keys that changed since a consumer last took them. */
export class DirtyKeys {
  readonly #keys = new Set<string>();

  get size(): number {
    return this.#keys.size;
  }

  add(keys: Iterable<string>): void {
    for (const key of keys) this.#keys.add(key);
  }

  /** Removes and returns the oldest keys. */
  take(limit = Number.POSITIVE_INFINITY): string[] {
    const taken: string[] = [];
    for (const key of this.#keys) {
      if (taken.length >= limit) break;
      taken.push(key);
    }
    if (taken.length === this.#keys.size) this.#keys.clear();
    else for (const key of taken) this.#keys.delete(key);
    return taken;
  }

  /** Takes all keys, and keeps them dirty if `use` fails. */
  async flush(use: (keys: string[]) => Promise<void>): Promise<void> {
    const keys = this.take();
    try {
      await use(keys);
    } catch (error) {
      this.add(keys);
      throw error;
    }
  }
}

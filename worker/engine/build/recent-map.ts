const CAPACITY = 2_000;

/** A memo that forgets the entry that was set longest ago. */
export class RecentMap<Value> extends Map<string, Value> {
  override set(key: string, value: Value): this {
    this.delete(key);
    if (this.size >= CAPACITY) this.delete(this.keys().next().value as string);
    return super.set(key, value);
  }
}

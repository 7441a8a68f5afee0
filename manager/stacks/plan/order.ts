import { invalid } from '../../../common/base/errors.ts';

/** `items` with each after those that it depends on. Throws SWM_INVALID_ARGUMENT for a cycle. */
export function dependenciesFirst<T>(
  items: ReadonlyMap<string, T>,
  dependenciesOf: (item: T) => Iterable<string>,
): T[] {
  const sorted = new Map<string, T>();
  const path = new Set<string>();
  const visit = (key: string) => {
    const item = items.get(key);
    if (item === undefined || sorted.has(key)) return;
    if (path.has(key)) {
      const cycle = [...path, key].slice([...path].indexOf(key));
      throw invalid(
        `services wait for each other: ${cycle.join(' -> ')}`,
        'Remove one of the dependencies. If services swap a published port, free it in a deploy of its own.',
      );
    }
    path.add(key);
    for (const dependency of dependenciesOf(item)) visit(dependency);
    path.delete(key);
    sorted.set(key, item);
  };
  for (const key of items.keys()) visit(key);
  return [...sorted.values()];
}

/** Which services wait for which, by key. */
export class WaitGraph {
  readonly #waiters = new Map<string, Set<string>>();

  add(waiter: string, awaited: string): void {
    this.#waiters.set(awaited, (this.#waiters.get(awaited) ?? new Set<string>()).add(waiter));
  }

  /** The services that wait for `key`, directly or not. */
  waitersOf(key: string): Set<string> {
    const found = new Set(this.#waiters.get(key));
    for (const one of found) for (const waiter of this.#waiters.get(one) ?? []) found.add(waiter);
    return found;
  }
}

/** Leaves out undefined values, so that they override nothing and a spec compares equal to its JSON. */
export function compact<T extends object>(values: T): T {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined)) as T;
}

// Objects in locations: by name, and by ID where a name is ambiguous.

/** As the CLI prints IDs. */
const SHORT_ID_LENGTH = 12;

interface Named {
  readonly id: string;
  readonly name: string;
}

export interface NamedRows<T extends Named = Named> {
  get(id: string): T | undefined;
  values(): T[];
  where(field: 'name', name: string): readonly T[];
}

/** The rows that `ref` may mean. As in the API, an ID wins over a name, and a name over an ID's prefix. */
export function lookUp<T extends Named>(table: NamedRows<T>, ref: string): readonly T[] {
  const byId = table.get(ref);
  if (byId) return [byId];
  const named = table.where('name', ref);
  if (named.length > 0 || ref === '') return named;
  const rows = table.values();
  const anyCase = rows.filter(({ name }) => name.toLowerCase() === ref.toLowerCase());
  // A shorter prefix may be the name of a removed object, and must not open another one.
  if (anyCase.length > 0 || ref.length < SHORT_ID_LENGTH) return anyCase;
  return rows.filter(({ id }) => id.startsWith(ref));
}

/** What links call the row: its name, if that finds only this row. */
export function refOf(table: NamedRows, id: string): string {
  const name = table.get(id)?.name;
  const [first, second] = name ? lookUp(table, name) : [];
  return first?.id === id && !second ? first.name : id;
}

import { type Mapping, pruned } from './values.ts';

const SECTIONS = ['networks', 'volumes', 'secrets', 'configs'] as const;
type Section = (typeof SECTIONS)[number];

/** The top-level objects of a file, collected from the services that refer to them. */
export class Declarations {
  readonly #prefix: string;
  /** By section and full name. */
  readonly #objects = new Map(
    SECTIONS.map((section) => [section, new Map<string, { key: string; body: Mapping }>()]),
  );

  constructor(stack: string) {
    this.#prefix = `${stack}_`;
  }

  /** Merges `body` into the object's declaration, and returns its key in the file. */
  add(section: Section, name: string, body: Mapping = {}): string {
    const objects = this.#objects.get(section)!;
    const known = objects.get(name);
    let key =
      known?.key ?? (name.startsWith(this.#prefix) ? name.slice(this.#prefix.length) : name);
    while (!known && [...objects.values()].some((other) => other.key === key)) key += '_';
    const isImplied = name === (body['external'] ? key : this.#prefix + key);
    const added = pruned({ name: isImplied ? undefined : name, ...body });
    objects.set(name, { key, body: merged(known?.body ?? {}, added) });
    return key;
  }

  sections(): Mapping {
    const sections = [...this.#objects].map(([section, objects]) => {
      const needed = [...objects.values()].filter(
        ({ key, body }) => `${section}.${key}` !== 'networks.default' || Object.keys(body)[0],
      );
      return [section, Object.fromEntries(needed.map(({ key, body }) => [key, body]))] as const;
    });
    return Object.fromEntries(sections.filter(([, objects]) => Object.keys(objects).length > 0));
  }
}

/** Only one of a volume's mounts has its snapshot hooks, so mappings merge too. */
function merged(a: Mapping, b: Mapping): Mapping {
  const entries = Object.entries(b).map(([key, value]) => {
    const earlier = a[key];
    const isMapping = typeof value === 'object' && !Array.isArray(value);
    return [key, isMapping && typeof earlier === 'object' ? { ...earlier, ...value } : value];
  });
  return { ...a, ...Object.fromEntries(entries) };
}

import { dirname, join } from 'node:path';

const SCRIPT = /\.(tsx?|mjs|sh)$/;
/** Comments and imports of types, which have no effect on a run. */
const INERT = /^\s*(\/\/|\/\*|\* |# ).*|^(import|export) type [^;=]*;/gm;
/** A whole string, or its start before `${`; a path below test/; the name of a shell script. */
const PATH = /(?<=['"`])[\w.][\w./-]*(?=['"`$])|(?<!dist\/)\btest\/[\w./-]+|(?<=\)\/)[\w./-]+\.sh/g;
const WORKSPACES = new Map([['raft-ts', 'manager/raft/index.ts']]);

/** Whether the file goes into the programs or their build. A new top-level directory does. */
export function isProduct(path: string): boolean {
  return !/^(test\/|docs\/|\.|biome\.json$)|\.md$/.test(path);
}

export function isBelow(path: string, fileOrDirectory: string): boolean {
  return path === fileOrDirectory || path.startsWith(`${fileOrDirectory}/`);
}

/**
 * Which files use which. A script uses what it names by path: besides its imports, the child
 * programs, fixtures and pages of the manual that an import graph would miss.
 */
export class SourceGraph {
  readonly files: readonly string[];
  readonly #files: ReadonlySet<string>;
  readonly #directories = new Set<string>();
  readonly #read: (path: string) => string;
  readonly #texts = new Map<string, string>();
  readonly #uses = new Map<string, readonly string[]>();

  constructor(files: Iterable<string>, read: (path: string) => string) {
    this.files = [...files].sort();
    this.#files = new Set(this.files);
    this.#read = read;
    for (const file of this.files)
      for (let path = dirname(file); path !== '.'; path = dirname(path))
        this.#directories.add(path);
  }

  /** Each file is read once. */
  text(path: string): string {
    if (!this.#texts.has(path)) this.#texts.set(path, this.#read(path));
    return this.#texts.get(path) as string;
  }

  uses(file: string): readonly string[] {
    if (!this.#uses.has(file)) this.#uses.set(file, SCRIPT.test(file) ? this.#scan(file) : []);
    return this.#uses.get(file) as readonly string[];
  }

  /** The file and all that it uses, without looking into `leaf`. */
  closure(file: string, leaf?: string): Set<string> {
    const found = new Set([file]);
    for (const each of found)
      if (each !== leaf) for (const used of this.uses(each)) found.add(used);
    return found;
  }

  #scan(file: string): string[] {
    const lines = this.text(file).replace(INERT, '').split('\n');
    const used = lines.flatMap((line) =>
      (line.match(PATH) ?? []).flatMap((name) =>
        // A bare word is a directory only if the line says where it is.
        this.#resolve(file, name, name.includes('/') || line.includes('import.meta')),
      ),
    );
    return [...new Set(used)];
  }

  #resolve(file: string, name: string, isPath: boolean): string[] {
    const workspace = WORKSPACES.get(name);
    if (workspace) return [workspace];
    // The bundler names the programs' entry points, which would make its users use everything.
    const isEntryPoint = isProduct(file) && isProduct(name);
    const candidates = [join(dirname(file), name), ...(isEntryPoint ? [] : [name])];
    for (const path of candidates.map((each) => each.replace(/\/$/, ''))) {
      if (this.#files.has(path)) return [path];
      if (!isPath) continue;
      if (this.#files.has(`${path}.ts`)) return [`${path}.ts`];
      // A whole module is a coincidence, such as the user agent `swarmd/VERSION`.
      if (this.#directories.has(path) && path.includes('/') && !isBelow(file, path))
        return this.files.filter((each) => isBelow(each, path));
    }
    return [];
  }
}

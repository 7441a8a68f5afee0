/** The part of dependency-cruiser's `IModule` that says who imports whom. */
export interface Module {
  readonly source: string;
  readonly dependencies: readonly { readonly resolved: string }[];
}

/** The graph node that a file belongs to, or undefined to leave the file out. */
export type NodeOf = (source: string) => string | undefined;

/** For each node, the nodes that it imports, each with one such import as an example. */
export type Graph = ReadonlyMap<string, ReadonlyMap<string, string>>;

/** One node for each directory in `parent`, including its subdirectories. */
export function directoriesOf(parent: string): NodeOf {
  const inDirectory = new RegExp(`^${parent}/([^/]+)/`);
  return (source) => inDirectory.exec(source)?.[1];
}

export function graphOf(modules: readonly Module[], nodeOf: NodeOf): Graph {
  const graph = new Map<string, Map<string, string>>();
  for (const { source, dependencies } of modules) {
    const from = nodeOf(source);
    if (!from) continue;
    const edges = graph.get(from) ?? new Map<string, string>();
    graph.set(from, edges);
    for (const { resolved } of dependencies) {
      const to = nodeOf(resolved);
      if (to && to !== from) edges.set(to, `${source} → ${resolved}`);
    }
  }
  return graph;
}

/** Whether a path of any length, including zero, leads from `from` to `to`. */
export function reaches(graph: Graph, from: string, to: string): boolean {
  const seen = new Set([from]);
  for (const node of seen) {
    for (const next of graph.get(node)?.keys() ?? []) seen.add(next);
  }
  return seen.has(to);
}

/**
 * An import for each edge of a cycle between sibling directories, at any depth below `roots`. Not a rule of
 * dependency-cruiser, which takes a subdirectory for a node of its own.
 */
export function cyclicImports(modules: readonly Module[], roots: readonly string[]): string[] {
  const parents = new Set(
    modules.flatMap(({ source }) => {
      const parts = source.split('/').slice(0, -2);
      if (!roots.includes(parts[0] ?? '')) return [];
      return parts.map((_, index) => parts.slice(0, index + 1).join('/'));
    }),
  );
  return [...parents].flatMap((parent) => {
    const graph = graphOf(modules, directoriesOf(parent));
    return [...graph].flatMap(([from, edges]) =>
      [...edges].filter(([to]) => reaches(graph, to, from)).map(([, example]) => example),
    );
  });
}

import type { ICruiseResult } from 'dependency-cruiser';
import { directoriesOf, type Graph, graphOf, type Module, type NodeOf, reaches } from './graph.ts';
import { LAYERS, type Layers } from './layers.ts';

/** Returns the lines of a mermaid flowchart. */
type Picture = (modules: readonly Module[]) => string[];

const PICTURES: Readonly<Record<string, Picture>> = {
  modules: allImports(
    (source) =>
      /^(common|dashboard|manager|netdriver|proto|swarmctl|swarmd|worker)\//.exec(source)?.[1],
  ),
  ...Object.fromEntries(
    Object.entries(LAYERS).map(([module, layers]) => [module, layersOf(module, layers)]),
  ),
};

/**
 * `document` with each picture redrawn: what stands between `<!-- picture NAME -->` and
 * `<!-- end -->` becomes a mermaid graph with an arrow from each folder to those it imports.
 *
 * @throws Error when the document has a picture that nobody draws, or lacks one.
 */
export function redraw(document: string, { modules }: ICruiseResult): string {
  const missing = new Set(Object.keys(PICTURES));
  const redrawn = document.replace(
    /(<!-- picture (\S+) -->\n)[\s\S]*?(<!-- end -->)/g,
    (_, begin: string, name: string, end: string) => {
      const picture = PICTURES[name];
      if (!picture) throw new Error(`nobody draws the picture '${name}'`);
      missing.delete(name);
      const lines = picture(modules).map((line) => `  ${line}`);
      return begin + ['```mermaid', 'flowchart TD', ...lines, '```', end].join('\n');
    },
  );
  if (missing.size > 0) throw new Error(`no place for the pictures: ${[...missing].join(', ')}`);
  return redrawn;
}

function allImports(nodeOf: NodeOf): Picture {
  return (modules) => arrows(graphOf(modules, nodeOf));
}

/** The stack of layers. Of the imports, only those between features that no longer path implies. */
export function layersOf(module: string, layers: Layers): Picture {
  const directoryOf = directoriesOf(module);
  const topDown = Object.entries(layers).reverse();
  return (modules) => [
    ...topDown.flatMap(([name, directories]) => {
      if (name !== 'features') return [`${name}["${directories.join(', ')}"]`];
      const graph = graphOf(modules, (source) =>
        directories.find((directory) => directory === directoryOf(source)),
      );
      const inside = [
        'direction LR',
        directories.join(' & '),
        ...arrows(transitiveReduction(graph)),
      ];
      return [`subgraph ${name}`, ...inside.map((line) => `  ${line}`), 'end'];
    }),
    topDown.map(([name]) => name).join(' ==> '),
  ];
}

function transitiveReduction(graph: Graph): Graph {
  const reduced = new Map(graph);
  for (const [from, edges] of graph) {
    const isImplied = (to: string) =>
      [...edges.keys()].some((via) => via !== to && reaches(graph, via, to));
    reduced.set(from, new Map([...edges].filter(([to]) => !isImplied(to))));
  }
  return reduced;
}

function arrows(graph: Graph): string[] {
  return [...graph]
    .flatMap(([from, edges]) => [...edges.keys()].map((to) => `${from} --> ${to}`))
    .sort();
}

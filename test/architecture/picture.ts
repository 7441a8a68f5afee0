import { readFileSync } from 'node:fs';
import type { ICruiseResult } from 'dependency-cruiser';
import { directoriesOf, type Graph, graphOf, type Module, type NodeOf, reaches } from './graph.ts';

/** Returns the lines of a mermaid flowchart. */
type Picture = (modules: readonly Module[]) => string[];

const LAYERS: readonly { name: string; directories?: readonly string[] }[] = JSON.parse(
  readFileSync('test/architecture/manager-layers.json', 'utf8'),
);

const PICTURES: Readonly<Record<string, Picture>> = {
  modules: allImports(
    (source) =>
      /^(common|dashboard|manager|netdriver|proto|swarmctl|swarmd|worker)\//.exec(source)?.[1],
  ),
  manager: managerLayers,
  netdriver: allImports(directoriesOf('netdriver')),
  swarmd: allImports(directoriesOf('swarmd')),
  worker: allImports(directoriesOf('worker')),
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
export function managerLayers(modules: readonly Module[]): string[] {
  const listed = LAYERS.flatMap(({ directories = [] }) => directories);
  const directoryOf = directoriesOf('manager');
  const features = graphOf(modules, (source) => {
    const directory = directoryOf(source);
    return directory && listed.includes(directory) ? undefined : directory;
  });
  const inside = [
    'direction LR',
    [...features.keys()].sort().join(' & '),
    ...arrows(transitiveReduction(features)),
  ];
  const topDown = [...LAYERS].reverse();
  return [
    ...topDown.flatMap(({ name, directories }) =>
      directories
        ? [`${name}["${directories.join(', ')}"]`]
        : [`subgraph ${name}`, ...inside.map((line) => `  ${line}`), 'end'],
    ),
    topDown.map(({ name }) => name).join(' ==> '),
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

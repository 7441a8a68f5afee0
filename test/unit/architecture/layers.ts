import { readFileSync } from 'node:fs';
import { directoriesOf, graphOf, type Module } from './graph.ts';

/** By name, lowest first: the directories of each layer. */
export type Layers = Readonly<Record<string, readonly string[]>>;

/** By module. `.dependency-cruiser.cjs` turns them into rules. */
export const LAYERS: Readonly<Record<string, Layers>> = JSON.parse(
  readFileSync('test/unit/architecture/layers.json', 'utf8'),
);

/** The directories that no layer lists, and to which therefore no rule applies. */
export function withoutLayer(modules: readonly Module[]): string[] {
  return Object.entries(LAYERS).flatMap(([module, layers]) => {
    const listed = Object.values(layers).flat();
    return [...graphOf(modules, directoriesOf(module)).keys()]
      .filter((directory) => !listed.includes(directory))
      .map((directory) => `${module}/${directory}`);
  });
}

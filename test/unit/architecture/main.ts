/**
 * `main.ts --check` (part of `npm run lint`): every dependency is allowed, every directory has a layer, sibling
 * directories form no cycle, the pictures in docs/architecture.md show the dependencies that there are, and no
 * source file passes built text to a shell. `main.ts --write` redraws the pictures.
 */
import { readFile, writeFile } from 'node:fs/promises';
import { format } from 'dependency-cruiser';
import { cruiseModules, MODULES } from './cruise.ts';
import { cyclicImports } from './graph.ts';
import { withoutLayer } from './layers.ts';
import { redraw } from './picture.ts';
import { shellUses } from './shells.ts';

const DOCUMENT = 'docs/architecture.md';

const mode = process.argv[2];
if (mode !== '--check' && mode !== '--write') throw new Error('usage: main.ts --check | --write');

const result = await cruiseModules();
const document = await readFile(DOCUMENT, 'utf8');
const redrawn = redraw(document, result);

if (mode === '--write') {
  await writeFile(DOCUMENT, redrawn);
} else {
  const { output, exitCode } = await format(result, { outputType: 'err' });
  console.log(String(output).trim());
  const problems = [
    ...(document === redrawn ? [] : [`${DOCUMENT} has stale pictures: npm run build -- docs`]),
    ...withoutLayer(result.modules).map(
      (directory) => `${directory} has no layer: add it to test/unit/architecture/layers.json`,
    ),
    ...cyclicImports(result.modules, MODULES).map((edge) => `cycle between directories: ${edge}`),
    ...(await usesOfShells()).map((use) => `${use} (see test/unit/architecture/shells.ts)`),
  ];
  for (const problem of problems) console.log(problem);
  process.exitCode = exitCode !== 0 || problems.length > 0 ? 1 : 0;
}

async function usesOfShells(): Promise<string[]> {
  const files = result.modules
    .map(({ source }) => source)
    .filter((source) => MODULES.some((module) => source.startsWith(`${module}/`)));
  const uses = files.map(async (file) =>
    shellUses(file, await readFile(file, 'utf8')).map((use) => `${file}:${use}`),
  );
  return (await Promise.all(uses)).flat();
}

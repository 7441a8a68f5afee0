/**
 * `main.ts --check` (part of `npm run lint`): every dependency is allowed, the directories of manager/
 * form no cycle, the pictures in docs/architecture.md show the dependencies that there are, and no source
 * file passes built text to a shell. `main.ts --write` redraws the pictures.
 */
import { readFile, writeFile } from 'node:fs/promises';
import { format } from 'dependency-cruiser';
import { cruiseModules, MODULES } from './cruise.ts';
import { cyclicImports, directoriesOf, graphOf } from './graph.ts';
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
  if (document !== redrawn) {
    console.log(`${DOCUMENT} shows other dependencies than there are: npm run docs:architecture`);
  }
  const cyclic = cyclicImports(graphOf(result.modules, directoriesOf('manager')));
  for (const edge of cyclic) console.log(`cycle between directories of manager/: ${edge}`);
  const shells = await usesOfShells();
  for (const use of shells) console.log(`${use} (see test/architecture/shells.ts)`);
  process.exitCode =
    exitCode !== 0 || document !== redrawn || shells.length + cyclic.length > 0 ? 1 : 0;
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

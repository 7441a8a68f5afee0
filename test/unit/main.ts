import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runFiles } from '../support/run-files.ts';
import { isLongTest, matching } from '../support/schedule.ts';

/**
 * Runs the unit tests, which are compiled already. Importing the product takes longer than most files take to
 * run, so the files of a module share a process, as consecutive suites.
 */
const SOURCES = 'test';
const COMPILED = 'dist/test';
const FILE_TIMEOUT_MS = 600_000;
/** For a process whose event loop is blocked. */
const PROCESS_TIMEOUT_MS = 1_800_000;
/** These measure their process, or replace its event loop. */
const ALONE = /\/hostile\.test|^sim\/(budgets|control-plane|release-model|volume-claims)/;
/** Parts of a module that mostly wait for the kernel and for containers. The first match counts. */
const SPLIT = {
  kernel: /\.kernel\./,
  engine: /^unit\/worker\/engine\/[^/]+$/,
  'engine-parts': /^unit\/worker\/engine\//,
};
/** These groups start first, so that none of them is left alone at the end. */
const SLOWEST = ['manager', ...Object.keys(SPLIT), 'swarmd'];
/** Many wait, for time or for other programs. */
const PROCESSES = 3;

function groupOf(file: string): string {
  if (ALONE.test(file)) return file.replaceAll('/', '-');
  const [part] = Object.entries(SPLIT).find(([, pattern]) => pattern.test(file)) ?? [];
  return part ?? file.replace(/^unit\//, '').replace(/\/.*/, '');
}

/** The files of each process, in the order in which the processes start. */
function groupsOf(files: readonly string[]): [string, string[]][] {
  const groups = new Map<string, string[]>(SLOWEST.map((name) => [name, []]));
  for (const file of files) groups.set(groupOf(file), [...(groups.get(groupOf(file)) ?? []), file]);
  return [...groups].filter(([, members]) => members.length > 0);
}

function writeGroup(folder: string, name: string, files: readonly string[]): string {
  const suites = files.map((file) => {
    const compiled = JSON.stringify(`../${file.replace(/ts$/, 'js')}`);
    return `await loadSuite('${SOURCES}/${file}', ${FILE_TIMEOUT_MS}, import.meta.resolve(${compiled}));`;
  });
  const path = join(folder, `${name}.js`);
  const lines = [
    "import { before, suite } from 'node:test';",
    "import { expectExit } from '../support/expect-exit.js';",
    "import { loadSuite } from '../unit/load-suite.js';",
    ...suites,
    `suite('the end of ${name}', () => before(expectExit));`,
  ];
  writeFileSync(path, lines.join('\n'));
  return path;
}

// Loading extra CAs triples the start-up time of Node.js, and no test reaches the internet.
delete process.env['NODE_EXTRA_CA_CERTS'];

const all = readdirSync(SOURCES, { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.test.ts') && !isLongTest(file) && !file.startsWith('e2e/'))
  .sort();
const files = matching(all, process.argv.slice(2));
const folder = mkdtempSync(join(COMPILED, 'groups-'));
process.on('exit', () => rmSync(folder, { recursive: true }));
const paths = groupsOf(files).map(([name, members]) => writeGroup(folder, name, members));
await runFiles({ files: paths, processes: PROCESSES, timeoutMs: PROCESS_TIMEOUT_MS });

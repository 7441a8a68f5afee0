import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { runFiles } from '../support/run-files.ts';
import { matching } from '../support/schedule.ts';

/**
 * Runs the unit tests, which are compiled already. What a file of tests imports takes longer to load than most
 * take to run: those of one folder share a process, where each file is a suite that runs after the one before.
 */
const SOURCES = 'test';
const COMPILED = 'dist/test';
/** An emulated guest takes two minutes, and three times that on a slow machine. */
const FILE_TIMEOUT_MS = 600_000;
/** For what does not even come to notice that its time is over. */
const PROCESS_TIMEOUT_MS = 1_800_000;
/** They take over or measure the process that they run in, or leave the kernel something to do. */
const ALONE = /\.kernel\.|hostile|^sim\/|^unit\/worker\/engine\//;
/** Many wait, for time or for other programs. */
const PROCESSES = 3;

/** By the name of the process, what runs in it. The first ones start first. */
function groupsOf(files: readonly string[]): Map<string, string[]> {
  // An emulated virtual machine takes minutes, and more than its share of the processors: one at a time.
  const guests = files.filter(startsGuest);
  const groups = new Map(guests.length > 0 ? [['guests', guests]] : []);
  for (const file of files.filter((file) => !guests.includes(file))) {
    const name = (ALONE.test(file) ? file : dirname(file)).replaceAll('/', '-');
    groups.set(name, [...(groups.get(name) ?? []), file]);
  }
  return groups;
}

function startsGuest(file: string): boolean {
  return readFileSync(join(SOURCES, file), 'utf8').includes('runInGuest(');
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

const all = readdirSync(SOURCES, { recursive: true, encoding: 'utf8' })
  .filter((file) => /(?<!\.long)\.test\.ts$/.test(file) && !file.startsWith('e2e/'))
  .sort();
const files = matching(all, process.argv.slice(2));
const folder = mkdtempSync(join(COMPILED, 'groups-'));
process.on('exit', () => rmSync(folder, { recursive: true }));
const paths = Array.from(groupsOf(files), ([name, members]) => writeGroup(folder, name, members));
await runFiles({ files: paths, processes: PROCESSES, timeoutMs: PROCESS_TIMEOUT_MS });

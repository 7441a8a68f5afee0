/**
 * `npm run bench -- NAME… [-- ARGS]`: runs benches one after the other; without names, lists them.
 * Those with a lab need root. See docs/benchmarks.md for the environment variables.
 */
import { execFileSync, spawn } from 'node:child_process';
import { readdir } from 'node:fs/promises';

const HERE = new URL('.', import.meta.url).pathname;
const files = (await readdir(HERE)).filter((file) => file.endsWith('.ts') && file !== 'main.ts');
const known = files.map((file) => file.replace(/\.ts$/, '')).sort();

const split = process.argv.indexOf('--', 2);
const names = process.argv.slice(2, split < 0 ? undefined : split);
const args = split < 0 ? [] : process.argv.slice(split + 1);

const unknown = names.filter((name) => !known.includes(name));
if (names.length === 0 || unknown.length > 0) {
  if (unknown.length > 0) console.error(`there is no bench named ${unknown.join(', ')}`);
  console.log(`benches: ${known.join(' ')}`);
  process.exitCode = unknown.length > 0 ? 1 : 0;
} else {
  if (!process.env['SWARM_LAB_PREPARED']) prepare();
  for (const name of names) await run(name);
}

/** Installs what the benches need and builds the programs, so that none measures a stale build. */
function prepare(): void {
  const options = { cwd: `${HERE}../..`, stdio: 'inherit' } as const;
  execFileSync('test/support/install-packages.sh', ['bench'], options);
  if (process.getuid?.() === 0) execFileSync('./cluster.sh', ['prepare'], options);
  else execFileSync('npm', ['run', '--silent', 'build'], options);
}

async function run(name: string): Promise<void> {
  const child = spawn(process.execPath, ['--import', 'tsx', `${HERE}${name}.ts`, ...args], {
    stdio: 'inherit',
  });
  const code = await new Promise((resolve) => child.once('exit', resolve));
  if (code !== 0) {
    console.error(`${name} failed`);
    process.exitCode = 1;
  }
}

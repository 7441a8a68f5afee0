import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Result, summaryOf } from './support/summary.ts';

// `npm test`. Each phase runs its commands concurrently: installing and linting use one CPU, and labs mostly wait.
const directory = mkdtempSync(join(tmpdir(), 'swarm-results-'));
process.on('exit', () => rmSync(directory, { recursive: true }));

/** Resolves with whether the command succeeded. Its failure fails the run. */
async function run(command: string, env: NodeJS.ProcessEnv = {}): Promise<boolean> {
  const child = spawn(command, { shell: true, stdio: 'inherit', env: { ...process.env, ...env } });
  const [status] = await once(child, 'exit');
  if (status !== 0) process.exitCode = 1;
  return status === 0;
}

async function prepare(): Promise<boolean> {
  const compiled = run('packaging/build.sh ts npm');
  const afterInstall = (await run('test/support/install-packages.sh tests'))
    ? [run('npm run lint'), run('node --import tsx test/e2e/prepare.ts')]
    : [false];
  return (await Promise.all([compiled, ...afterInstall])).every(Boolean);
}

async function resultsOf(name: string, command: string): Promise<Result[]> {
  const file = join(directory, name);
  await run(command, { SWARM_TEST_RESULTS: file });
  if (existsSync(file)) return JSON.parse(readFileSync(file, 'utf8'));
  return [{ kind: 'file', name: `the ${name} tests did not finish`, outcome: 'failed', ms: 0 }];
}

if (await prepare()) {
  const results = await Promise.all([
    resultsOf('unit', 'node --enable-source-maps dist/test/unit/main.js'),
    resultsOf('e2e', 'node --import tsx test/e2e/main.ts'),
  ]);
  console.log(summaryOf(results.flat(), performance.now()));
} else {
  console.error('No test ran: installing, building or linting failed.');
}

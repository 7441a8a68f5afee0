import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Result, summaryOf } from './support/summary.ts';

/** Runs the unit tests and the e2e tests, the latter even after a failure, and prints one summary. */
const directory = mkdtempSync(join(tmpdir(), 'swarm-results-'));
process.on('exit', () => rmSync(directory, { recursive: true }));

const results = ['test:unit', 'test:e2e'].flatMap((script): Result[] => {
  const file = join(directory, script);
  const { status } = spawnSync('npm', ['run', script], {
    stdio: 'inherit',
    env: { ...process.env, SWARM_TEST_RESULTS: file },
  });
  if (status !== 0) process.exitCode = 1;
  if (existsSync(file)) return JSON.parse(readFileSync(file, 'utf8'));
  return [{ kind: 'file', name: `npm run ${script} did not finish`, outcome: 'failed', ms: 0 }];
});
console.log(summaryOf(results, performance.now()));

import { writeFileSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { finished } from 'node:stream/promises';
import { run } from 'node:test';
import { spec, type TestEvent } from 'node:test/reporters';
import { inspect } from 'node:util';
import { type Result, summaryOf } from './summary.ts';
import { testPath } from './tools.ts';

export interface TestRun {
  /** Each runs in its own process. They start in this order, so the slowest should come first. */
  readonly files: readonly string[];
  readonly processes: number;
  /** Per process. */
  readonly timeoutMs: number;
}

type Ended = Extract<TestEvent, { type: 'test:pass' | 'test:fail' }>['data'];

/**
 * Like `node --test`, but in the given order and with a summary. If `SWARM_TEST_RESULTS` names a
 * file, the results go there instead, for test/main.ts to summarize.
 */
export async function runFiles({ files, processes, timeoutMs }: TestRun): Promise<void> {
  if (files.length === 0) throw new Error('no test file matches that name');
  const resultsFile = process.env['SWARM_TEST_RESULTS'];
  delete process.env['SWARM_TEST_RESULTS'];
  process.env['PATH'] = testPath(process.env);
  const paths = files.map((file) => resolve(file));
  const results: Result[] = [];
  const report = run({ files: paths, concurrency: processes, timeout: timeoutMs })
    .on('test:pass', (test: Ended) => results.push(resultOf(test, 'passed')))
    .on('test:fail', (test) => {
      results.push({ ...resultOf(test, 'failed'), error: errorOf(test.details.error) });
      process.exitCode = 1;
    })
    .on('test:complete', ({ name, nesting, details }) => {
      // Unit test files share processes, and each is a top-level suite named by its path.
      if (nesting > 0 || !name.endsWith('.test.ts')) return;
      const outcome = details.passed ? 'passed' : 'failed';
      results.push({ kind: 'file', name: relative('.', name), outcome, ms: details.duration_ms });
    })
    .compose(new spec());
  report.pipe(process.stdout);
  await finished(report);
  if (resultsFile) writeFileSync(resultsFile, JSON.stringify(results));
  else console.log(summaryOf(results, performance.now()));
}

function resultOf({ name, skip, details }: Ended, outcome: 'passed' | 'failed'): Result {
  const result = { kind: details.type ?? 'test', name, ms: details.duration_ms } as const;
  if (!skip) return { ...result, outcome };
  return { ...result, outcome: 'skipped', reason: skip === true ? 'no reason given' : skip };
}

/** node:test wraps what a test threw, and also fails every suite around it. */
function errorOf(error: Error & { readonly failureType?: string }): string | undefined {
  if (error.failureType === 'subtestsFailed') return undefined;
  return inspect(error.cause ?? error, { depth: 1 });
}

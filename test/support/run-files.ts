import { writeFileSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { run } from 'node:test';
import { spec, type TestEvent } from 'node:test/reporters';
import { inspect } from 'node:util';
import { runPool } from './schedule.ts';
import { enforceSkipPolicy } from './skips.ts';
import { type Result, summaryOf } from './summary.ts';
import { testPath } from './tools.ts';

export interface TestRun {
  /** Each runs in its own process. They start in this order, so the slowest should come first. */
  readonly files: readonly string[];
  readonly processes: number;
  /** Per process. */
  readonly timeoutMs: number;
  /** Once this is false no further file starts, and the summary names those that are left. */
  readonly mayStart?: () => boolean;
  /** At most one such file runs at a time. */
  readonly isSerial?: (file: string) => boolean;
  /** The script to start for a file, such as its compiled form. By default the file itself. */
  readonly entryOf?: (file: string) => string;
  /** Called as soon as a file's process has ended. */
  readonly onEnded?: (file: string, results: readonly Result[]) => void;
}

type Ended = Extract<TestEvent, { type: 'test:pass' | 'test:fail' }>['data'];

/**
 * Like `node --test`, but in the given order and with a summary. If `SWARM_TEST_RESULTS` names a
 * file, the results go there instead, for test/main.ts to summarize.
 */
export async function runFiles(options: TestRun): Promise<void> {
  const { files, processes, isSerial, mayStart = () => true } = options;
  const resultsFile = process.env['SWARM_TEST_RESULTS'];
  delete process.env['SWARM_TEST_RESULTS'];
  process.env['PATH'] = testPath(process.env);
  const results: Result[] = [];
  const notRun = await runPool(files, {
    concurrency: processes,
    mayStart,
    isSerial,
    async run(file) {
      const own: Result[] = [];
      const report = runFile(file, options, own);
      // Concurrent reports would interleave, so each is printed whole.
      const chunks = files.length > 1 ? [await text(report)] : report;
      for await (const chunk of chunks) process.stdout.write(chunk);
      results.push(...own);
      options.onEnded?.(file, own);
    },
  });
  for (const file of notRun) {
    results.push({ kind: 'file', name: relative('.', file), outcome: 'not-run', ms: 0 });
  }
  if (results.some(({ outcome }) => outcome === 'failed')) process.exitCode = 1;
  if (resultsFile) writeFileSync(resultsFile, JSON.stringify(results));
  else console.log(summaryOf(results, performance.now()));
}

/** Appends to `results`, and returns the report. */
function runFile(file: string, { timeoutMs, entryOf }: TestRun, results: Result[]): Readable {
  const entry = resolve(entryOf?.(file) ?? file);
  return run({ files: [entry], timeout: timeoutMs })
    .on('test:pass', (test: Ended) => {
      results.push(enforceSkipPolicy(resultOf(test, 'passed'), process.getuid?.() === 0));
    })
    .on('test:fail', (test) => {
      results.push({ ...resultOf(test, 'failed'), error: errorOf(test.details.error) });
    })
    .on('test:complete', ({ name: title, nesting, details }) => {
      const name = title === entry ? file : title;
      // Unit test files share processes, and each is a top-level suite named by its path.
      if (nesting > 0 || !name.endsWith('.test.ts')) return;
      const outcome = details.passed ? 'passed' : 'failed';
      const ms = details.duration_ms;
      results.push({ kind: 'file', name: relative('.', name), outcome, ms, timeoutMs });
    })
    .compose(new spec());
}

function resultOf({ name, skip, details }: Ended, outcome: 'passed' | 'failed'): Result {
  const result = { kind: details.type ?? 'test', name, ms: details.duration_ms } as const;
  if (!skip || outcome === 'failed') return { ...result, outcome };
  return { ...result, outcome: 'skipped', reason: skip === true ? 'no reason given' : skip };
}

/** node:test wraps what a test threw, and also fails every suite around it. */
function errorOf(error: Error & { readonly failureType?: string }): string | undefined {
  if (error.failureType === 'subtestsFailed') return undefined;
  return inspect(error.cause ?? error, { depth: 1 });
}

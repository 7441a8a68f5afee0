/** What one test, suite or file came to. */
export interface Result {
  readonly kind: 'test' | 'suite' | 'file';
  readonly name: string;
  readonly outcome: 'passed' | 'failed' | 'skipped' | 'not-run';
  /** Why it was skipped. */
  readonly reason?: string;
  /** Why it failed; undefined for a suite that only contains a failure. */
  readonly error?: string | undefined;
  readonly ms: number;
  /** Of a file. */
  readonly timeoutMs?: number;
}

const SLOWEST_FILES = 10;
const ERRORS_MAX = 3;
const ERROR_LINES_MAX = 20;
const ERROR_COLUMNS_MAX = 200;
const RUNTIME_FRAME = /^\s+at .*(\bnode:|\(<anonymous>\))/;

/** The last lines of a test run. A skipped suite never declares its tests, so it counts as one. */
export function summaryOf(results: readonly Result[], totalMs: number): string {
  const notRun = results.filter(({ outcome }) => outcome === 'not-run');
  const files = results.filter(({ kind, outcome }) => kind === 'file' && outcome !== 'not-run');
  const tests = results.filter(({ kind }) => kind === 'test');
  const passed = tests.filter(({ outcome }) => outcome === 'passed');
  const failed = tests.filter(({ outcome }) => outcome === 'failed');
  const failedFiles = files.filter(({ outcome }) => outcome === 'failed');
  const skipped = results.filter(({ outcome }) => outcome === 'skipped');
  const slowest = files.toSorted((a, b) => b.ms - a.ms).slice(0, SLOWEST_FILES);
  const nearTimeout = files.filter(({ ms, timeoutMs = Infinity }) => ms > timeoutMs / 2);
  return [
    '',
    'Slowest files:',
    ...slowest.map(({ name, ms }) => `  ${duration(ms).padStart(6)}  ${name}`),
    ...nearTimeout.map(({ name }) => `Warning: ${name} used over half of its timeout; split it`),
    ...(notRun.length > 0 ? ['Not run, because the deadline had passed:'] : []),
    ...notRun.map(({ name }) => `  ${name}`),
    ...errorsOf(results),
    ...(failedFiles.length > 0 ? ['Failed files:'] : []),
    ...failedFiles.map(({ name }) => `  ${name}`),
    `Passed: ${passed.length}, failed: ${failed.length}, in ${duration(totalMs)}`,
    `Skipped: ${countOf(skipped)}`,
    ...Array.from(new Set(skipped.map(({ reason }) => reason)), (reason) => {
      return `  ${countOf(skipped.filter((result) => result.reason === reason))}: ${reason}`;
    }),
  ].join('\n');
}

/** Repeats the first errors, because CI may keep only the end of a log. */
function errorsOf(results: readonly Result[]): string[] {
  const failures = results.filter(({ error }) => error !== undefined).slice(0, ERRORS_MAX);
  return failures.flatMap(({ name, error = '' }) => {
    const lines = error.split('\n').filter((line) => line.trim() && !RUNTIME_FRAME.test(line));
    const shown = lines.slice(0, ERROR_LINES_MAX).map((line) => line.slice(0, ERROR_COLUMNS_MAX));
    return [`Error in "${name}":`, ...shown.map((line) => `  ${line}`)];
  });
}

function countOf(results: readonly Result[]): string {
  const suites = results.filter(({ kind }) => kind === 'suite').length;
  const tests = plural(results.length - suites, 'test');
  return suites > 0 ? `${tests} and ${plural(suites, 'whole suite')}` : tests;
}

function plural(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

function duration(ms: number): string {
  const seconds = Math.round(ms / 1000);
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
}

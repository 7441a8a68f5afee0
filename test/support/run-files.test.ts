import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { type TestContext, test } from 'node:test';
import { tempDir } from './cleanup.ts';

const SAMPLE = `
  test('passes', () => {});
  describe('outer', () => test('fails', () => { throw new Error('expected'); }));
  test('a', { skip: 'the kernel lacks IPVS' }, () => {});
  describe('b', { skip: 'the kernel lacks IPVS' }, () => test('c', () => {}));
  describe('d', () => test('e', (t) => t.skip('the kernel lacks SCTP')));`;

/** Runs a sample file in a runner of its own. `options` is source code that overrides the defaults. */
async function runSample(t: TestContext, source: string, { uid = 0, options = '' } = {}) {
  const directory = await tempDir(t);
  const [main, sample] = [join(directory, 'main.mjs'), join(directory, 'sample.test.ts')];
  writeFileSync(sample, `const { describe, test } = require('node:test');${source}`);
  writeFileSync(
    main,
    `import { runFiles } from '${resolve('test/support/run-files.ts')}';
    process.getuid = () => ${uid};
    const sample = '${sample}';
    let started = 0;
    await runFiles({ files: [sample], processes: 2, timeoutMs: 120_000, ${options} });`,
  );
  return spawnSync(process.execPath, ['--import', 'tsx', main], {
    encoding: 'utf8',
    env: { PATH: process.env['PATH'] },
  });
}

test('a skip for a missing program fails the run, but only as root', async (t) => {
  const source = `describe('proxy', { skip: 'no traefik' }, () => {});`;
  const { status, stdout } = await runSample(t, source);
  assert.match(stdout, /Error in "proxy":\n {2}skipped: no traefik\n.*failed: 1/s);
  assert.equal(status, 1);
  assert.equal((await runSample(t, source, { uid: 1000 })).status, 0);
});

test('files that miss the deadline are named, and do not fail the run', async (t) => {
  const options = `files: [sample, sample, sample, 'late.test.ts'], mayStart: () => started++ < 3`;
  const { status, stdout } = await runSample(t, `test('passes', () => {});`, { options });
  assert.match(stdout, /Not run.*:\n {2}late\.test\.ts\nPassed: 3, failed: 0/);
  assert.equal(status, 0);
});

test('a file that starts from another script is reported by its own name', async (t) => {
  const options = `files: ['source.test.ts'], entryOf: () => sample`;
  const { stdout } = await runSample(t, `test('passes', () => {});`, { options });
  assert.match(stdout, /\d {2}source\.test\.ts\nPassed: 1, failed: 0/);
});

test('a file that hangs is killed, and fails the run', async (t) => {
  const options = 'timeoutMs: 100, onEnded: (_, all) => console.log(all.map((r) => r.outcome))';
  const { status, stdout } = await runSample(t, 'setInterval(() => {}, 1000);', { options });
  assert.match(stdout, /timed out.*\[ 'failed', 'failed' \].*Failed files:/s);
  assert.match(stdout, /Warning: .*sample\.test\.ts used over half of its timeout/);
  assert.equal(status, 1);
});

test('a failing run still ends with its slowest files, errors and skipped tests', async (t) => {
  const { status, stdout } = await runSample(t, SAMPLE);
  assert.equal(status, 1);
  const summary = stdout.slice(stdout.indexOf('Slowest files:'));
  assert.deepEqual(
    summary
      .replace(/at .*\/(sample.*):\d+\)?/g, 'at $1')
      .replace(/\d+:\d\d/g, 'M:SS')
      .replace(/\.\.\S*\//g, '')
      .split('\n'),
    [
      'Slowest files:',
      '    M:SS  sample.test.ts',
      'Error in "fails":',
      '  Error: expected',
      '      at sample.test.ts:3',
      'Failed files:',
      '  sample.test.ts',
      'Passed: 1, failed: 1, in M:SS',
      'Skipped: 2 tests and 1 whole suite',
      '  1 test and 1 whole suite: the kernel lacks IPVS',
      '  1 test: the kernel lacks SCTP',
      '',
    ],
  );
});

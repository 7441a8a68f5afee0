import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { tempDir } from './cleanup.ts';

const SAMPLE = `
  const { describe, test } = require('node:test');
  test('passes', () => {});
  describe('outer', () => test('fails', () => { throw new Error('expected'); }));
  test('a', { skip: 'needs root' }, () => {});
  describe('b', { skip: 'needs root' }, () => test('c', () => {}));
  describe('d', () => test('e', (t) => t.skip('no QEMU')));`;

test('a failing run still ends with its slowest files, errors and skipped tests', async (t) => {
  const directory = await tempDir(t);
  const [main, sample] = [join(directory, 'main.mjs'), join(directory, 'sample.test.ts')];
  const options = JSON.stringify({ files: [sample], processes: 1, timeoutMs: 120_000 });
  writeFileSync(sample, SAMPLE);
  writeFileSync(
    main,
    `import { runFiles } from '${resolve('test/support/run-files.ts')}'; await runFiles(${options});`,
  );
  const { status, stdout } = spawnSync(process.execPath, ['--import', 'tsx', main], {
    encoding: 'utf8',
    env: { PATH: process.env['PATH'] },
  });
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
      '      at sample.test.ts:4',
      'Failed files:',
      '  sample.test.ts',
      'Passed: 1, failed: 1, in M:SS',
      'Skipped: 2 tests and 1 whole suite',
      '  1 test and 1 whole suite: needs root',
      '  1 test: no QEMU',
      '',
    ],
  );
});

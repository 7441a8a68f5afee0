import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { ProgramWarnings } from '../../../../swarmd/machine/program-warnings.ts';

test('an old program is named until it is upgraded, and run once per installed file', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'programs-'));
  const path = process.env['PATH'];
  t.after(() => {
    process.env['PATH'] = path;
    rmSync(directory, { recursive: true });
  });
  process.env['PATH'] = directory;
  const install = (version: string) => {
    const script = `#!/bin/sh\necho "$1" >>"$0.runs"\necho "HAProxy version ${version}"\n`;
    writeFileSync(join(directory, 'haproxy'), script, { mode: 0o755 });
  };
  const programs = new ProgramWarnings();
  install('2.2.9-2');
  const old =
    'routes need haproxy 2.4 or later, and this node has 2.2.9: upgrade the package haproxy';
  assert.deepEqual(await programs.list(), [old]);
  assert.deepEqual(await programs.list({ containerd: '1.5.9', runc: '' }), [
    'containers need containerd 1.6 or later, and this node has 1.5.9: upgrade the package containerd',
    old,
  ]);
  install('2.4.22-0ubuntu0');
  assert.deepEqual(await programs.list(), []);
  assert.equal(readFileSync(join(directory, 'haproxy.runs'), 'utf8'), '-v\n-v\n');
});

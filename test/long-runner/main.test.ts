import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { tempDir } from '../support/cleanup.ts';
import { eventually } from '../support/eventually.ts';

const MAIN = ['--import', import.meta.resolve('tsx'), resolve('test/long-runner/main.ts')];
const NO_OP = '#!/bin/sh\n';
const testFile = (body: string) => `require('node:test').test('a case', ${body});`;
const PROJECT = {
  'cluster.sh': NO_OP,
  'packaging/build.sh': NO_OP,
  'test/support/install-packages.sh': NO_OP,
  'test/support/install-pinned.sh': NO_OP,
  'test/e2e/long/ends.test.ts': testFile('() => {}'),
  'test/e2e/long/hangs.test.ts': testFile('() => new Promise(() => setInterval(() => {}, 1000))'),
};

test('Ctrl-C keeps the files that have passed, and only those', async (t) => {
  const [root, home] = [await tempDir(t), await tempDir(t)];
  for (const [path, content] of Object.entries(PROJECT)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content, { mode: 0o755 });
  }
  execFileSync('git', ['init', '-qb', 'main'], { cwd: root });
  const options = { cwd: root, env: { PATH: process.env['PATH'], HOME: home } };

  const run = spawn(process.execPath, MAIN, { ...options, detached: true, stdio: 'ignore' });
  const exited = once(run, 'exit');
  try {
    const entries = () => readdirSync(join(home, '.cache/swarm-ts/long-tests'));
    await eventually(async () => assert.equal(entries().length, 1), 120_000);
  } finally {
    process.kill(-(run.pid as number), 'SIGINT');
    await exited;
  }

  assert.match(
    await text(spawn(process.execPath, [...MAIN, '--list'], options).stdout),
    /ends\.test\.ts \(passed\)\n.*hangs\.test\.ts\n.* 1 passed earlier on this code, 1 remaining/,
  );
});

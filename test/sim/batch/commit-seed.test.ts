import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { commitSeed } from './commit-seed.ts';

const COMMIT = 'abcdef1'.padEnd(40, '0');

function newCheckout(t: TestContext): string {
  const root = mkdtempSync(join(tmpdir(), 'commit-seed-'));
  t.after(() => rmSync(root, { recursive: true }));
  for (const name of ['common', 'manager/raft/dist', 'worker', 'test/sim']) {
    mkdirSync(join(root, name), { recursive: true });
  }
  return root;
}

test('the first seed is the start of the commit hash', (t) => {
  const root = newCheckout(t);
  execFileSync('git', ['init', '--quiet'], { cwd: root });
  writeFileSync(join(root, '.git/HEAD'), `${COMMIT}\n`);
  assert.equal(commitSeed(root), 0xabcdef1);
});

test('without Git the seed follows the sources, not the build output', (t) => {
  const root = newCheckout(t);
  writeFileSync(join(root, 'manager/a.ts'), 'one');
  const seed = commitSeed(root);
  writeFileSync(join(root, 'manager/raft/dist/a.d.ts'), 'built');
  assert.equal(commitSeed(root), seed);
  writeFileSync(join(root, 'manager/a.ts'), 'two');
  assert.notEqual(commitSeed(root), seed);
});

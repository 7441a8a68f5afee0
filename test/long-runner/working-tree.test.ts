import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { tempDir } from '../support/cleanup.ts';
import { fakeCheckout } from './fake-checkout.ts';
import type { LongTest } from './long-tests.ts';
import { changedInput } from './record-keys.ts';
import { WorkingTree } from './working-tree.ts';

async function repository(t: TestContext, ...paths: string[]) {
  const root = await tempDir(t);
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@example.test'];
  const git = (...args: string[]) => execFileSync('git', [...identity, ...args], { cwd: root });
  const write = (path: string, text = 'dist\n') => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  };
  git('init', '-qb', 'main');
  for (const path of ['.gitignore', ...paths]) write(path);
  git('add', '.');
  git('commit', '-qm', 'first');
  return { root, git, write, tree: new WorkingTree(root) };
}

test('the changes since a revision include uncommitted, new and renamed files', async (t) => {
  const { git, write, tree } = await repository(t, 'edited', 'old', 'same');
  git('checkout', '-qb', 'other');
  write('same', 'only on the other branch');
  git('commit', '-qam', 'other');
  git('checkout', '-q', 'main');
  git('mv', 'old', 'renamed');
  git('commit', '-qm', 'rename');
  for (const path of ['edited', 'new', 'dist/ignored']) write(path, 'text');

  assert.deepEqual(tree.changedSince('HEAD'), ['edited', 'new']);
  assert.deepEqual(tree.changedSince('other'), ['edited', 'old', 'renamed', 'new']);
  assert.throws(() => tree.changedSince('typo'), /"typo" is not a revision/);
});

test('an input that is written during a run is noticed, even with its old content', async (t) => {
  const { root, write, tree } = await repository(t, 'common/time.ts', 'test/e2e/lab.ts');
  const changedBy = (action: () => void) => {
    const before = tree.stamps();
    action();
    return changedInput(fakeCheckout().tests[0] as LongTest, before, tree.stamps());
  };
  utimesSync(join(root, 'test/e2e/lab.ts'), 0, 0);

  assert.equal(
    changedBy(() => write('test/e2e/lab.ts')),
    'test/e2e/lab.ts',
  );
  assert.equal(
    changedBy(() => write('common/new.ts')),
    'common/new.ts',
  );
  assert.equal(
    changedBy(() => rmSync(join(root, 'common/time.ts'))),
    'common/time.ts',
  );
  assert.equal(
    changedBy(() => write('docs/other.md')),
    undefined,
  );
});

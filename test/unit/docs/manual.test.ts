import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { assertOutput } from '../../e2e/manual-commands.ts';
import { pages } from './pages.ts';

/** About five minutes of reading. */
const MAX_GUIDE_WORDS = 1100;

const paths = pages.map(({ path }) => path).filter((path) => path.startsWith('docs/'));

test('each guide is short', () => {
  const words = (path: string) => readFileSync(path, 'utf8').match(/\S*\w\S*/g)?.length ?? 0;
  const guides = paths.filter((path) => path.startsWith('docs/guides/'));
  assert.ok(guides.length > 0);
  assert.deepEqual(
    guides.filter((path) => words(path) > MAX_GUIDE_WORDS),
    [],
  );
});

test('the index lists every page', () => {
  const index = readFileSync('docs/README.md', 'utf8');
  const isListed = (path: string): boolean =>
    path === 'docs/README.md' || index.includes(`](${path.slice('docs/'.length)})`);
  assert.deepEqual(
    paths.filter((path) => !isListed(path)),
    [],
  );
});

test('the check of the tutorial notices wrong, missing and reordered output', () => {
  const step = { host: 'manager', command: 'ls', output: ['a (1) …', 'b'] };
  assertOutput(step, 'a  (1)  x\nleft out\nb');
  for (const wrong of ['a (2) x\nb', 'a (1) x', 'b\na (1) x', 'a (1) x\nbc']) {
    assert.throws(() => assertOutput(step, wrong), /did not print/);
  }
});

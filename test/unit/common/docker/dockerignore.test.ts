import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Dockerignore } from '../../../../common/docker/dockerfile/dockerignore.ts';

// The expected values are those of Docker's patternmatcher 0.6.1.
const CASES: [rules: string, ignored: string[], kept: string[]][] = [
  ['LICENSE', ['LICENSE', 'LICENSE/a'], ['license', 'license/a', 'a/LICENSE']],
  ['*.md\n!README.md', ['a.md', 'readme.md'], ['README.md', 'docs/a.md', 'a.MD']],
  ['**/*.log', ['a.log', 'a/b/c.log', 'a.log/x'], ['a.logs']],
  ['**.log', ['a.log', 'a/b.log'], ['log']],
  ['a/**', ['a/b', 'a/b/c'], ['a', 'ab']],
  ['a/**/z', ['a/z', 'a/b/c/z'], ['a/bz']],
  [' /a/../b/ \n./c//d', ['b', 'c/d'], ['a', 'c']],
  ['# a\n #b', ['#b'], ['# a', 'a']],
  ['[a-c]?\n[^a-z]', ['a1', 'cé', '7'], ['d1', 'a', 'A12']],
  ['a+(b).{c}\n\\*', ['a+(b).{c}', '*'], ['aab.c', 'x']],
  ['*\n! src\nsrc/*/tmp', ['a', 'src/x/tmp/y'], ['src', 'src/x/y']],
];

test('.dockerignore matches as in Docker', () => {
  for (const [text, ignored, kept] of CASES) {
    const rules = new Dockerignore(text);
    const found = [...ignored, ...kept].filter((path) => rules.ignores(path));
    assert.deepEqual(found, ignored, text);
  }
});

test('an ignored directory is read only if an exception can match below it', () => {
  const mayKeep = (exception: string) => new Dockerignore(`db\n!${exception}`).mayKeepBelow('db');
  assert.deepEqual(['db/a', '**/a', '*/a', 'd?/a'].filter(mayKeep).length, 4);
  assert.deepEqual(['README.md', '*.md', 'dbx/a', 'src/**/a'].filter(mayKeep), []);
});

test('a malformed pattern is refused with its line', () => {
  for (const pattern of ['!', '[a', 'a\\', '[z-a]']) {
    assert.throws(() => new Dockerignore(`a\n${pattern}`), /line 2: invalid pattern/);
  }
});

// The `@covers` and `@needs` lines of this checkout's long tests.
import assert from 'node:assert/strict';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { type LongTest, longTests } from './long-tests.ts';
import { PROVIDERS } from './prepare.ts';
import { isBelow, isProduct, SourceGraph } from './source-graph.ts';
import { WorkingTree } from './working-tree.ts';

/** Shared code, which selects the tests of its importers. */
const SHARED = [
  'common',
  'manager/model',
  'netdriver/base',
  'swarmctl/base',
  'swarmctl/options',
  'swarmctl/output',
];

const tree = new WorkingTree('.');
const graph = new SourceGraph(tree.stamps().keys(), (path) => tree.read(path));
const tests = longTests(graph);

function offenders(wordsOf: (test: LongTest) => readonly string[]): string[] {
  return tests.flatMap((test) => wordsOf(test).map((word) => `${test.file}: ${word}`));
}

test('every covered path exists', () => {
  const isStale = (path: string) => !graph.files.some((file) => isBelow(file, path));
  assert.deepEqual(
    offenders(({ covers }) => covers.filter(isStale)),
    [],
  );
  assert.deepEqual(SHARED.filter(isStale), []);
});

test('every need can be installed', () => {
  const script = graph.text('test/support/install-pinned.sh');
  const isUnknown = (need: string) => !PROVIDERS.has(need) && !script.includes(`  [${need}]=`);
  assert.deepEqual(
    offenders(({ needs }) => needs.filter(isUnknown)),
    [],
  );
});

test('a long test says what it covers, unless it imports the code that it tests', () => {
  const undeclared = tests.filter(
    ({ covers, startsLab, inputs }) =>
      covers.length === 0 && (startsLab || ![...inputs].some(isProduct)),
  );
  assert.deepEqual(
    undeclared.map(({ file }) => file),
    [],
    'add a line "// @covers DIRECTORY..."',
  );
});

test('every directory of the product is covered by a long test', () => {
  const declared = [...new Set([...SHARED, ...tests.flatMap(({ covers }) => covers)])];
  const product = graph.files.filter(isProduct);
  const covered = product.filter((file) => declared.some((path) => isBelow(file, path)));
  const directories = new Set(product.map(dirname).filter((path) => path !== '.'));
  assert.deepEqual(
    [...directories].filter((path) => !covered.some((file) => isBelow(file, path))),
    [],
    'name it after "// @covers" in a long test that exercises it',
  );
});

test('no helper makes a long test depend on the whole daemon', () => {
  const selectedByAll = tests.filter(({ inputs }) => inputs.has('swarmd/main.ts'));
  assert.deepEqual(
    selectedByAll.map(({ file }) => file),
    [],
  );
});

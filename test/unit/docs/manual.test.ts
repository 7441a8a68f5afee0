import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertOutput } from '../../e2e/manual-commands.ts';
import { partsOfManual, sizeReport } from './manual-size.ts';
import { pages } from './pages.ts';

const paths = pages.map(({ path }) => path).filter((path) => path.startsWith('docs/'));

test('the index lists every page, and the size report counts each once', (t) => {
  for (const line of sizeReport()) t.diagnostic(line);
  const counted = [...partsOfManual().values()].flat();
  assert.deepEqual([...counted, 'docs/README.md'].sort(), paths.toSorted());
});

test('the check of the tutorial notices wrong, missing and reordered output', () => {
  const step = { host: 'manager', command: 'ls', output: ['a (1) …', 'b'] };
  assertOutput(step, 'a  (1)  x\nleft out\nb');
  for (const wrong of ['a (2) x\nb', 'a (1) x', 'b\na (1) x', 'a (1) x\nbc']) {
    assert.throws(() => assertOutput(step, wrong), /did not print/);
  }
});

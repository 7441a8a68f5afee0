import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SourceGraph } from './source-graph.ts';

const FILES = [
  'test/a/b.ts',
  'test/a/b-child.ts',
  'test/a/shop/app.py',
  'test/a/tool.sh',
  'docs/guide.md',
  'manager/raft/index.ts',
];

function usedBy(source: string): readonly string[] {
  return new SourceGraph([...FILES, 'test/a/main.ts'], () => source).uses('test/a/main.ts');
}

test('a script uses its imports, and the programs, fixtures and pages that it names', () => {
  const cases: [string, string][] = [
    [`import {\n  b,\n} from './b.ts';`, 'test/a/b.ts'],
    [`await import('../a/b.ts');`, 'test/a/b.ts'],
    [`import { Node } from 'raft-ts';`, 'manager/raft/index.ts'],
    [`join(import.meta.dirname, \`b-child\${extension}\`)`, 'test/a/b-child.ts'],
    [`join(import.meta.dirname, 'shop')`, 'test/a/shop/app.py'],
    [`new URL('./shop/', base)`, 'test/a/shop/app.py'],
    [`read('docs/guide.md')`, 'docs/guide.md'],
    [`sh('node test/a/b.ts --flag')`, 'test/a/b.ts'],
    [`"$(dirname "$0")/tool.sh" unpack`, 'test/a/tool.sh'],
  ];
  for (const [source, used] of cases) assert.deepEqual(usedBy(source), [used], source);
});

test('comments, types, plain words and enclosing directories are not uses', () => {
  const sources = [
    '// See test/a/b.ts.',
    '/**\n * See `docs/guide.md`.\n */',
    `import type {\n  B,\n} from './b.ts';`,
    `userAgent('manager/')`,
    `deploy('shop', 'docs', 'b')`,
    `sh('node dist/test/a/shop')`,
    `join(import.meta.dirname, '../..', '.', '../a')`,
  ];
  for (const source of sources) assert.deepEqual(usedBy(source), [], source);
});

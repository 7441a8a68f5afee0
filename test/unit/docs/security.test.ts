import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

interface Row {
  readonly who: string;
  readonly file: string;
  readonly title: string;
}

const [, boundaries = ''] = readFileSync('docs/security.md', 'utf8').split('## Tested boundaries');
const lines = boundaries.split('\n');
const rows = lines
  .map((line) => line.split('|').map((cell) => cell.trim()))
  .filter(([, who = '', may = '']) => may !== '' && !/^(-+|Subject)$/.test(who))
  .map(([, who = '', , , proof = '']): Row => {
    const [, file = '', title = ''] = /^`(test\/[^`]+)`: (.+)$/.exec(proof) ?? [];
    return { who, file, title };
  });

test('docs/security.md names a test for each row, and it is there', () => {
  assert.ok(rows.length > 20, `${rows.length} rows`);
  assert.deepEqual(rows.filter(isUnproved), []);
  assert.ok(
    isUnproved({ who: 'a row', file: 'test/unit/docs/security.test.ts', title: `not ${'there'}` }),
  );
});

function isUnproved({ file, title }: Row): boolean {
  return title === '' || !existsSync(file) || !readFileSync(file, 'utf8').includes(title);
}

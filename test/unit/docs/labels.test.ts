import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { PAGE, withLabels } from './labels-page.ts';

test('docs/reference/labels.md has the writer of every label (npm run build -- docs)', () => {
  const page = readFileSync(PAGE, 'utf8');
  assert.equal(page, withLabels(page));
});

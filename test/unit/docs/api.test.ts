import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { PAGE, withGenerated } from './api-page.ts';

test('docs/reference/api.md has the routes and differences that there are (npm run build -- docs)', async () => {
  const page = readFileSync(PAGE, 'utf8');
  assert.equal(page, await withGenerated(page));
});

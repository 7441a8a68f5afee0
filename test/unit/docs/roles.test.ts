import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { PAGE, withRoutes } from './roles-page.ts';

test('docs/reference/roles.md has the right of every route (npm run build -- docs)', () => {
  const page = readFileSync(PAGE, 'utf8');
  assert.equal(page, withRoutes(page));
});

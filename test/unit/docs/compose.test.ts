import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { PAGE, withGenerated } from './compose-page.ts';

test(`${PAGE} lists the keys that the converter has (npm run build -- docs)`, () => {
  const page = readFileSync(PAGE, 'utf8');
  assert.equal(page, withGenerated(page));
});

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { CLI_PAGES } from './cli-pages.ts';

for (const [path, text] of Object.entries(CLI_PAGES)) {
  test(`${path} matches the help texts (npm run build -- docs)`, () => {
    assert.equal(readFileSync(path, 'utf8'), text);
  });
}

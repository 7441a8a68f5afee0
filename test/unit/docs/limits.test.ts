import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { limitSections, limitsPage, PAGE } from './limits-page.ts';
import { files } from './pages.ts';

test(`${PAGE} lists the limits that the code has (npm run build -- docs)`, async () => {
  assert.equal(readFileSync(PAGE, 'utf8'), limitsPage(await limitSections()));
});

test('no limit is defined outside common/limits, where the page would miss it', () => {
  const strays = files
    .filter((path) => path.endsWith('.ts') && !/^(test|common\/limits)\//.test(path))
    .filter((path) =>
      /satisfies Limit(Table)?\b|\bsubject: ['`].*\s+max: /.test(readFileSync(path, 'utf8')),
    );
  assert.deepEqual(strays, []);
});

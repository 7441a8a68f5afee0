import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { SERVICE_OPTIONS } from '../../../common/workloads/options/table.ts';

test('the reference lists every service option, and whether it reaches the host', () => {
  const page = readFileSync('docs/reference/container-options.md', 'utf8');
  const rows = [...page.matchAll(/^\| `([a-z-]+)` \|.*\| (yes|no|if privileged|if `host`) \|$/gm)];
  const expected = Object.entries(SERVICE_OPTIONS).map(([name, { reachesHost }]) => {
    if (reachesHost('true')) return [name, 'yes'];
    if (reachesHost('[{"command":["a"],"privileged":true}]')) return [name, 'if privileged'];
    return [name, reachesHost('host') ? 'if `host`' : 'no'];
  });
  assert.deepEqual(
    rows.map(([, name, reach]) => [name, reach]),
    expected,
  );
});

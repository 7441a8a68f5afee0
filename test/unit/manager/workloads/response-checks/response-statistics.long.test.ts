// The figures of docs/internals/canaries.md#response-checks.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { failedGoodReleases } from './good-releases.ts';

const RUNS = Number(process.env['SWARM_CANARY_RUNS'] ?? 100);

for (const [replicas, startsFirst] of [
  [1, true],
  [3, true],
  [3, false],
  [1, false],
] as const) {
  test(`good releases amid an outage: ${replicas} × ${startsFirst ? 'start' : 'stop'}-first`, async (t) => {
    const failures = await failedGoodReleases(RUNS, { replicas, startsFirst });
    t.diagnostic([`${failures.length} of ${RUNS} failed`, ...failures].join('\n'));
    assert.ok(failures.length <= RUNS / 100, failures.join('\n'));
  });
}

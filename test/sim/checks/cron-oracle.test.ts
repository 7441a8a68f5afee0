import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ReadTx } from '../../../manager/store/types.ts';
import { Service } from '../../../proto/gen/swarm/objects.ts';
import { assertCron, scheduleEvery } from './cron-oracle.ts';

function job(cursor: number, instants: readonly number[]): Service {
  const runs = instants.map((at, i) => ({ number: i + 1, state: 1, scheduledAt: new Date(at) }));
  return Service.fromPartial({
    spec: { annotations: { labels: { 'swarm.cron.schedule': scheduleEvery(2) } } },
    jobStatus: { jobIteration: { index: runs.length } },
    cronStatus: { cursor: new Date(cursor), runs },
  });
}

test('the cron oracle finds repeated and lost instants', () => {
  const old = job(2_000, [2_000]);
  const judge = (object: Service) => () =>
    assertCron({} as ReadTx, { kind: 'service', type: 'update', old, object });
  assert.doesNotThrow(judge(job(4_000, [2_000, 4_000])));
  assert.throws(judge(job(2_000, [2_000, 2_000])), /may run twice/);
  assert.throws(judge(job(2_000, [2_000, 4_000])), /may run twice/);
  assert.throws(judge(job(6_000, [2_000, 6_000])), /instant 4000 has 0 records/);
  assert.throws(judge(job(1_000, [2_000])), /the cursor went/);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SAMPLE_PERIOD_MS } from '../../../../../common/workloads/samples/period.ts';
import {
  FAILED_ENTRY_TIMEOUT_MS,
  TrafficCoverage,
} from '../../../../../manager/workloads/autoscale/coverage.ts';
import { Node } from '../../../../../proto/gen/swarm/objects.ts';
import { SampleReport } from '../../../../../proto/gen/swarm/samples.ts';
import { NodeState } from '../../../../../proto/gen/swarm/types.ts';
import { localStore } from '../../../../support/local-store.ts';

const REPORT = SampleReport.fromPartial({ coversTraffic: true, durationMs: SAMPLE_PERIOD_MS });

/** Returns a function that lets the named nodes report for a time, and then tells the coverage. */
function entryNodes(b: Parameters<typeof Node.fromPartial>[0] = {}) {
  const tx = localStore().store.draft();
  tx.create('node', Node.fromPartial({ id: 'a' }));
  tx.create('node', Node.fromPartial({ ...b, id: 'b' }));
  const coverage = new TrafficCoverage();
  let now = 0;
  return (reporting: string, ms = SAMPLE_PERIOD_MS) => {
    let isComplete = false;
    for (const end = now + ms; now < end; now += SAMPLE_PERIOD_MS) {
      for (const id of reporting) coverage.add(id, REPORT, now);
      isComplete = coverage.check(tx, now);
    }
    return isComplete;
  };
}

test('a lost report and a silent entry node are gaps', () => {
  const run = entryNodes();
  assert.equal(run('ab'), true);
  run('a');
  assert.deepEqual([run('ab'), run('ab'), run('a', 3_600_000)], [false, true, false]);
});

test('a node that is down or has no proxy is awaited for a time, unless no other reports', () => {
  for (const fault of [{ status: { state: NodeState.DOWN } }, { proxyError: 'port in use' }]) {
    const run = entryNodes(fault);
    assert.deepEqual(
      [run('a', FAILED_ENTRY_TIMEOUT_MS), run('a'), run('', 600_000)],
      [false, true, false],
    );
  }
});

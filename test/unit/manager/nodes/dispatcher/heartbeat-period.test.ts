import assert from 'node:assert/strict';
import { test } from 'node:test';
import { heartbeatPeriodOf } from '../../../../../manager/nodes/dispatcher/liveness/heartbeat-period.ts';
import { Cluster } from '../../../../../proto/gen/swarm/objects.ts';

test('the default replaces a stored heartbeat period that is outside the limits', () => {
  const periods = [{ nanos: 1 }, { seconds: 9e9 }, { seconds: 60 }].map((heartbeatPeriod) =>
    heartbeatPeriodOf(Cluster.fromPartial({ spec: { dispatcher: { heartbeatPeriod } } })),
  );
  assert.deepEqual(periods, [5_000, 5_000, 60_000]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ServiceSpec } from '../../../../../proto/gen/swarm/specs.ts';
import {
  UpdateConfig_FailureAction as FailureAction,
  TaskState,
  UpdateStatus_UpdateState as UpdateState,
} from '../../../../../proto/gen/swarm/types.ts';
import { ClusterSim } from './cluster-sim.ts';
import { replicated, withImage } from './specs.ts';

test('an update pauses instead of rolling back to a spec whose network is gone', async () => {
  const sim = await ClusterSim.start(['a']);
  sim.behaviours['bad'] = { start: { state: TaskState.FAILED, afterMs: 100 } };
  const update = { parallelism: 1, failureAction: FailureAction.ROLLBACK };
  await sim.create('web', replicated(2, { update }, { networks: [{ target: 'gone' }] }));
  await sim.until(() => sim.running('web').length === 2);
  const next = ServiceSpec.fromPartial(replicated(2, { update }));
  await sim.updateService('web', () => withImage('bad')(next));
  await sim.until(() => sim.service('web').updateStatus?.state === UpdateState.PAUSED);
  assert.match(sim.service('web').updateStatus?.message ?? '', /uses the removed network gone$/);
  assert.equal(sim.running('web').length, 1);
  await sim.stop();
});

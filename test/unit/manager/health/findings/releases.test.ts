import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withReplicas } from '../../../../../manager/model/services/autoscale.ts';
import {
  Candidate_Phase as Phase,
  Rollout_State as State,
} from '../../../../../proto/gen/swarm/releases.ts';
import { Site } from '../../workloads/response-checks/site.ts';
import { webWorld } from './world.ts';

test('a service does not serve while clients get the answer that its check doubts', async () => {
  const candidate = { phase: Phase.CHECKING, doubt: 'got 500', isExposed: true };
  const world = await webWorld({ releases: { candidate, rollout: {} } });
  await world.task('web');
  const { serving, verdict, findings, releases } = await world.why('web');
  assert.deepEqual([serving, verdict, releases?.Candidate?.Cause], [false, 'failing', 'got 500']);
  assert.match(findings[0]?.advice ?? '', /service rollback web.*--skip-response-check web/);
});

test('a release that was rejected for its responses is not said to serve', async () => {
  const failure = { answer: 'got 500', isOfResponses: true };
  const releases = {
    candidate: { phase: Phase.HELD, failure },
    rollout: { state: State.PAUSED, failure },
  };
  const specVersion = { index: 2 };
  const world = await webWorld({ releases, specVersion });
  await world.task('web', { specVersion });
  const { serving, verdict, findings } = await world.why('web');
  assert.deepEqual([serving, verdict], [undefined, 'failing']);
  assert.deepEqual(findings[0]?.details, ['got 500', 'Only the rejected release runs.']);
});

test('a rollback that undoes only a scale names the command for the earlier release', async (t) => {
  const site = await Site.start();
  t.after(() => site.plane.stop());
  const warnings = async (restoresRelease: boolean) => {
    const { id: serviceId, meta, spec } = site.service;
    const update = { serviceId, version: meta?.version, spec, rollback: 1, restoresRelease };
    return (await site.plane.control.planService({ update })).warnings.join();
  };
  await site.update();
  assert.equal(await warnings(false), '');
  await site.submit((spec) => withReplicas(spec, 2));
  assert.match(await warnings(false), /only a setting.*\(image v2 → .*rollback --release/);
  assert.equal(await warnings(true), '');
});

// @covers manager/data manager/stacks/data worker/engine/data worker/engine/volume

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawTour } from '../../sim/data-model/generator.ts';
import { LabDriver } from '../../sim/data-model/lab-driver.ts';
import { Oracle } from '../../sim/data-model/oracle.ts';
import { ScenarioRun } from '../../sim/data-model/scenario-run.ts';
import { HOSTS } from '../../sim/data-model/steps.ts';
import { Lab, noLab } from '../lab.ts';

test('real containers keep their data through a drawn scenario', { skip: noLab }, async (t) => {
  const seed = Number(process.env['SWARM_TEST_SEED'] ?? 1);
  t.diagnostic(`SWARM_TEST_SEED=${seed} npm run test:long -- data-model`);
  const lab = await Lab.up({ workers: HOSTS.length, initFlags: ['--dispatcher-heartbeat=2s'] });
  t.after(() => lab.down());
  const oracle = new Oracle();
  const driver = await LabDriver.open(lab, oracle.begin);
  t.after(() => driver.close());
  const log = (line: string) => t.diagnostic(line);
  await new ScenarioRun({ driver, oracle, log }).run(drawTour(seed).steps);
  t.diagnostic(`${oracle.accesses} accesses`);
  assert.ok(oracle.accesses > 0, 'no container reported an access');
});

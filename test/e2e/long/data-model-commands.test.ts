// @covers worker/agent/container worker/agent/tasks worker/engine/container

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  everyContainerCommand,
  withContainerCommands,
} from '../../sim/data-model/container-commands.ts';
import { LabDriver } from '../../sim/data-model/lab-driver.ts';
import { Oracle } from '../../sim/data-model/oracle.ts';
import { ScenarioRun } from '../../sim/data-model/scenario-run.ts';
import { HOSTS, type Step } from '../../sim/data-model/steps.ts';
import { DB } from '../../sim/data-model/workloads.ts';
import { Lab, noLab } from '../lab.ts';

const file = { services: [DB], version: 1, order: 'stop-first' } as const;
const STEPS: readonly Step[] = [
  { operation: { kind: 'deploy', file, prune: true }, delayMs: 8_000 },
  ...everyContainerCommand(2_000),
  {
    operation: { kind: 'move', host: { homeOf: 'app_vol' }, volume: 'app_vol', to: 'n3' },
    delayMs: 0,
  },
  ...everyContainerCommand(0),
];

test("no command on a task's container adds a writer", { skip: noLab }, async (t) => {
  const seed = Number(process.env['SWARM_TEST_SEED'] ?? 1);
  const lab = await Lab.up({ workers: HOSTS.length });
  t.after(() => lab.down());
  const oracle = new Oracle();
  const driver = await LabDriver.open(lab, oracle.begin);
  t.after(() => driver.close());
  const log = (line: string) => t.diagnostic(line);
  await new ScenarioRun({ driver, oracle, log }).run(withContainerCommands(STEPS, seed));
  assert.ok(oracle.accesses > 0, 'no container reported an access');
});

// @covers manager/data worker/engine/data

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forkNumber } from '../../sim/data-model/forks.ts';
import { LabDriver } from '../../sim/data-model/lab-driver.ts';
import { Oracle } from '../../sim/data-model/oracle.ts';
import { ScenarioRun } from '../../sim/data-model/scenario-run.ts';
import { HOSTS, type Step } from '../../sim/data-model/steps.ts';
import { DB } from '../../sim/data-model/workloads.ts';
import { Lab, noLab } from '../lab.ts';

const volume = 'app_vol';
const service = DB.name;
const HOME = { homeOf: volume };
const file = { services: [DB], version: 1, order: 'stop-first' } as const;

/** A drawn scenario may have its promotion or its restore refused. */
const STEPS: readonly Step[] = [
  { operation: { kind: 'deploy', file, prune: true }, delayMs: 8_000 },
  { operation: { kind: 'standby', volume }, delayMs: 8_000 },
  { operation: { kind: 'backup-policy', volume, keep: 2 }, delayMs: 0 },
  { operation: { kind: 'back-up-volume', volume }, delayMs: 1_000 },
  { operation: { kind: 'export', host: HOME, volume }, delayMs: 0 },
  { operation: { kind: 'run', service, command: 'other', job: 1 }, delayMs: 8_000 },
  { operation: { kind: 'power-off', host: HOME }, delayMs: 15_000 },
  { operation: { kind: 'promote', volume }, delayMs: 3_000 },
  { operation: { kind: 'power-on', host: { isPrevious: true } }, delayMs: 3_000 },
  { operation: { kind: 'restore-volume', volume }, delayMs: 3_000 },
  { operation: { kind: 'stop', service }, delayMs: 3_000 },
  { operation: { kind: 'start', service }, delayMs: 3_000 },
];

test('real containers follow a promotion and a restore', { skip: noLab }, async (t) => {
  const lab = await Lab.up({ workers: HOSTS.length, initFlags: ['--dispatcher-heartbeat=2s'] });
  t.after(() => lab.down());
  const oracle = new Oracle();
  const driver = await LabDriver.open(lab, oracle.begin);
  t.after(() => driver.close());
  const log = (line: string) => t.diagnostic(line);
  await new ScenarioRun({ driver, oracle, log }).run(STEPS);
  const copies = await driver.copies();
  const home = copies.find((copy) => copy.host === oracle.homeOf(volume) && copy.volume === volume);
  assert.equal(forkNumber(home?.origin ?? ''), 2);
});

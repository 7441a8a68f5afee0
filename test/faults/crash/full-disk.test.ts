import { after, before, describe, test } from 'node:test';
import { FullDiskRuns } from './full-disk.ts';
import { describePoint, type KillPoint } from './kill-points.ts';
import { SCRIPTS, type ScriptName } from './scripts.ts';
import { NEEDS_ROOT } from './small-disk.ts';

const at = (stage: KillPoint['stage'], kind: string, nth = 1): KillPoint => ({ stage, kind, nth });

/** The long tests have every point. Two points are two lives of the same log. */
const KILLS: readonly (readonly [ScriptName, ...KillPoint[]])[] = [
  ['reserve', at('during', '3 append: write RESERVE')],
  ['reserve', at('before', '6 vote: sync RESERVE')],
  ['reserve', at('after', '7 drain: batch sync')],
  ['reserve', at('after', '7 drain: write RESERVE', 2)],
  ['reserve', at('after', '7 drain: write RESERVE'), at('after', '8 append: write RESERVE')],
  ['full reserve', at('after', '5 restart: truncate RESERVE')],
  ['snapshot from the leader', at('before', '11 drain: close')],
  ['rotation that fills the disk', at('before', '3 append: write RESERVE')],
  ['restart on a full disk', at('before', '5 restart: batch sync')],
];

describe('a log on ext4 that fills', { skip: NEEDS_ROOT }, () => {
  let runs: FullDiskRuns;
  before(async () => {
    runs = await FullDiskRuns.create('ext4');
  });
  after(() => runs.stop());

  for (const [name, script] of Object.entries(SCRIPTS)) {
    test(`${name}: refuses only what it must, and survives a power cut`, async () => {
      await runs.rehearse(script);
    });
  }

  for (const [name, ...points] of KILLS) {
    test(`${name}: killed ${points.map(describePoint).join(', then ')}`, async () => {
      await runs.kill(SCRIPTS[name], ...points);
    });
  }
});

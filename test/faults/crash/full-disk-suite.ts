import { after, before, describe, test } from 'node:test';
import { FullDiskRuns } from './full-disk.ts';
import { killManagers } from './managers.ts';
import { SCRIPTS } from './scripts.ts';
import { type FileSystem, NEEDS_ROOT } from './small-disk.ts';

/** The parts that share the scripts. The one after them has the drawn scripts and the managers. */
const SCRIPTED_PARTS = 3;
const SEEDS = 20;
const MANAGER_KILLS = 10;

/** The long tests, in four files for each file system, so that none comes near its timeout. */
export function describeFullDisk(fileSystem: FileSystem, part: 1 | 2 | 3 | 4): void {
  describe(`on ${fileSystem} that fills`, { skip: NEEDS_ROOT }, () => {
    let runs: FullDiskRuns;
    before(async () => {
      runs = await FullDiskRuns.create(fileSystem);
    });
    after(() => runs.stop());

    const scripts = Object.entries(SCRIPTS).filter((_, i) => (i % SCRIPTED_PARTS) + 1 === part);
    for (const [name, script] of scripts)
      test(`${name}: a log survives every kill point`, () => runs.killEverywhere(script));
    if (part <= SCRIPTED_PARTS) return;

    test('a log survives repeated kills in drawn scripts', async () => {
      for (let seed = 1; seed <= SEEDS; seed++) await runs.killRepeatedly(seed);
    });

    for (const kind of ['single', 'group'] as const) {
      test(`${kind}: a running manager keeps what it acknowledged`, async (t) => {
        const print = (line: string): void => t.diagnostic(line);
        await killManagers({ kind, points: MANAGER_KILLS, seed: 1, fileSystem, print });
      });
    }
  });
}

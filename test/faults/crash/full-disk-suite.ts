import { after, before, describe, test } from 'node:test';
import { FullDiskRuns } from './full-disk.ts';
import { killManagers } from './managers.ts';
import { SCRIPTS } from './scripts.ts';
import { type FileSystem, NEEDS_ROOT } from './small-disk.ts';

const SEEDS = 20;
const MANAGER_KILLS = 10;

/** The long tests, with a file for each file system. */
export function describeFullDisk(fileSystem: FileSystem): void {
  describe(`on ${fileSystem} that fills`, { skip: NEEDS_ROOT }, () => {
    let runs: FullDiskRuns;
    before(async () => {
      runs = await FullDiskRuns.create(fileSystem);
    });
    after(() => runs.stop());

    for (const [name, script] of Object.entries(SCRIPTS))
      test(`${name}: a log survives every kill point`, () => runs.killEverywhere(script));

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

import { parseArgs } from 'node:util';
import { FullDiskRuns } from './full-disk.ts';
import { killManagers, type ManagerKills } from './managers.ts';
import { SCRIPTS } from './scripts.ts';
import { FILE_SYSTEMS, type FileSystem } from './small-disk.ts';

const USAGE = `usage: npm run check -- crash [--points N] [--seed S] [--only KIND] [--disk DISK] [--quiet]
Kills processes by SIGKILL at their disk operations, and simulates power failures. Exits with 1 when
an acknowledged write is lost, a replaced one comes back, or a log does not open.

KIND  scripts  a log without Raft, at every kill point of the fixed scripts
      log      the same, at N points (default 100) of drawn scripts
      single   a sole manager, at N drawn points
      group    one of three members, at N drawn points
DISK  ext4, tmpfs  a small file system that fills; requires root
      host         the temporary directory, which has space; for single and group`;
const KINDS = ['scripts', 'log', 'single', 'group'] as const;
const DISKS = ['host', ...FILE_SYSTEMS] as const;

const { values } = parseArgs({
  options: {
    points: { type: 'string', default: '100' },
    seed: { type: 'string', default: '1' },
    only: { type: 'string' },
    disk: { type: 'string' },
    quiet: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
const [points, seed] = [Number(values.points), Number(values.seed)];
const print = (line: string): void => void (values.quiet || console.log(line));
const runs = DISKS.flatMap((disk) => KINDS.map((kind) => ({ disk, kind })))
  .filter(({ disk, kind }) => disk !== 'host' || kind === 'single' || kind === 'group')
  .filter(({ disk, kind }) => (values.disk ?? disk) === disk && (values.only ?? kind) === kind);

if (values.help || !(points > 0) || runs.length === 0) {
  console.error(USAGE);
  process.exitCode = 2;
} else {
  try {
    for (const { disk, kind } of runs) {
      const began = performance.now();
      const fileSystem = disk === 'host' ? undefined : disk;
      const result =
        kind === 'single' || kind === 'group'
          ? await managers(kind, fileSystem)
          : await logs(kind, fileSystem as FileSystem);
      const seconds = ((performance.now() - began) / 1_000).toFixed(0);
      console.log(`${kind} on ${disk}, in ${seconds} s: ${result}`);
    }
  } catch (error) {
    console.log(`FAILED: ${(error as Error).stack}`);
    process.exitCode = 1;
  }
}

async function managers(kind: ManagerKills['kind'], fileSystem?: FileSystem): Promise<string> {
  const acknowledged = await killManagers({ kind, points, seed, fileSystem, print });
  return `${points} kills, ${acknowledged} entries acknowledged and there`;
}

async function logs(kind: 'scripts' | 'log', fileSystem: FileSystem): Promise<string> {
  const disk = await FullDiskRuns.create(fileSystem);
  try {
    for (const [name, script] of kind === 'scripts' ? Object.entries(SCRIPTS) : []) {
      print(`scripts ${disk.kills}  ${name}`);
      await disk.killEverywhere(script);
    }
    for (let n = seed * 1_000; kind === 'log' && disk.kills < points; n++) {
      print(`log ${disk.kills}  seed ${n}`);
      await disk.killRepeatedly(n);
    }
    return `${disk.kills} kills`;
  } finally {
    await disk.stop();
  }
}

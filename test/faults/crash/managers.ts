import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freeAddr } from '../../support/loopback.ts';
import { seededRandom } from '../../support/seeded-random.ts';
import { Catalogue } from './catalogue.ts';
import { GroupLives } from './group-life.ts';
import { ManagerLives } from './manager-life.ts';
import { type FileSystem, SmallDisk } from './small-disk.ts';

/** A new cluster after so many, since the catalogue of points and the first start belong to it, too. */
const POINTS_PER_CLUSTER = 60;
const SMALL_DISK_MIB = 64;

export interface ManagerKills {
  readonly kind: 'single' | 'group';
  readonly points: number;
  readonly seed: number;
  /** Puts the manager on a small disk that fills in each life. */
  readonly fileSystem?: FileSystem | undefined;
  readonly print: (line: string) => void;
}

/** Kills running managers at drawn points. Resolves with the number of acknowledged writes. */
export async function killManagers(run: ManagerKills): Promise<number> {
  const { kind, points, fileSystem } = run;
  const catalogue = new Catalogue();
  let killed = 0;
  let acknowledged = 0;
  for (let round = 0; killed < points; round++) {
    const dir = await mkdtemp(join(tmpdir(), `crash-${kind}-`));
    const disk = fileSystem && (await SmallDisk.create(fileSystem, SMALL_DISK_MIB));
    const components = { random: seededRandom(run.seed * 1_000 + round), catalogue };
    const init = { dir: join(dir, 'node'), addr: await freeAddr(), smallDisk: disk?.root };
    const lives =
      kind === 'single'
        ? new ManagerLives(components, init)
        : await GroupLives.create(components, init);
    try {
      const until = Math.min(points, killed + POINTS_PER_CLUSTER);
      while (killed < until) {
        const life = await lives.next();
        run.print(`${kind} ${life.killed ? ++killed : '-'}  ${life.end}`);
      }
      await lives.last();
      acknowledged += lives.acknowledged;
    } catch (error) {
      run.print(`the directory is kept: ${dir}`);
      throw error;
    } finally {
      await lives.stop();
      await disk?.remove();
    }
    await rm(dir, { recursive: true });
  }
  return acknowledged;
}

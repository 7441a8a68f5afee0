import assert from 'node:assert/strict';
import { crc32 } from 'node:zlib';
import { randomInt } from '../../../common/base/random.ts';
import { seededRandom } from '../../support/seeded-random.ts';
import type { Line } from './journal.ts';
import { describePoint, type KillPoint, STAGES } from './kill-points.ts';
import { LogLives } from './log-life.ts';
import { drawSteps, type Script, type Step } from './scripts.ts';
import { type FileSystem, SmallDisk } from './small-disk.ts';

/** The operations of LevelDB and the reserve. Only drawn scripts also stop at those of the write mark. */
const WRITES = /: (open|close|compact|(put|batch)( sync)?|(write|sync|truncate) (RESERVE|N\.log))$/;
const DRAWN_STEPS = 40;
/** A drawn life ends within so many disk operations, so often while it recovers from the last. */
const OPERATIONS_MAX = 30;

/** Kills a log that follows a script, on a file system that fills. */
export class FullDiskRuns {
  /** Processes that died at their kill point. */
  kills = 0;
  readonly #disk: SmallDisk;
  readonly #scratch: SmallDisk;

  static async create(type: FileSystem): Promise<FullDiskRuns> {
    return new FullDiskRuns(await SmallDisk.create(type), await SmallDisk.create('tmpfs'));
  }

  private constructor(disk: SmallDisk, scratch: SmallDisk) {
    this.#disk = disk;
    this.#scratch = scratch;
  }

  /** Runs `script` to its end, and resolves with its kill points. */
  async rehearse(script: Script): Promise<KillPoint[]> {
    const lives = await this.#begin(script.steps, 0);
    const lines = await lives.live(undefined);
    await this.#finish(lives, true);
    const refused = lines.flatMap((line) => (line.type === 'refused' ? [line.at] : []));
    const named = (steps: readonly number[]) => steps.map((at) => `${at} ${script.steps[at]}`);
    assert.deepEqual(named(refused), named(script.refused), 'other steps were refused');
    const counts = lines.flatMap((line) => (line.type === 'end' ? line.counts : []));
    return counts
      .filter(([kind]) => Number.parseInt(kind, 10) >= script.firstKilled)
      .filter(([kind]) => WRITES.test(kind))
      .flatMap(([kind, count]) => Array.from({ length: count }, (_, i) => ({ kind, nth: i + 1 })))
      .flatMap((operation) => STAGES.map((stage) => ({ ...operation, stage })));
  }

  /** One life for each of `points`. */
  async kill(script: Script, ...points: KillPoint[]): Promise<void> {
    const before = this.kills;
    const what = points.map(describePoint).join(', then ');
    const seed = crc32(what);
    await explained(what, async () => {
      const lives = await this.#begin(script.steps, seed);
      for (const point of points) this.#count(await lives.live(point));
      assert.equal(this.kills - before, points.length, 'a point was not reached');
      await this.#finish(lives, seed % 2 === 0);
    });
  }

  async killEverywhere(script: Script): Promise<void> {
    for (const point of await this.rehearse(script)) await this.kill(script, point);
  }

  /** A drawn script, with a kill after every few operations and a power failure after some. */
  async killRepeatedly(seed: number): Promise<void> {
    const random = seededRandom(seed);
    const steps = drawSteps(random, DRAWN_STEPS);
    await explained(`seed ${seed}: ${steps.join(' ')}`, async () => {
      const lives = await this.#begin(steps, seed);
      while (!lives.isOver) {
        const stage = STAGES[randomInt(random, 0, STAGES.length - 1)] as KillPoint['stage'];
        this.#count(await lives.live({ stage, nth: randomInt(random, 1, OPERATIONS_MAX) }));
        if (random.float() < 1 / 3) lives.losePower();
      }
      await this.#finish(lives, false);
    });
  }

  async stop(): Promise<void> {
    await this.#disk.remove();
    await this.#scratch.remove();
  }

  async #begin(steps: readonly Step[], seed: number): Promise<LogLives> {
    const components = { random: seededRandom(seed), disk: this.#disk, scratch: this.#scratch };
    const lives = new LogLives(components, steps);
    // A power cut must not bring the previous log back.
    if (this.#disk.type === 'ext4') await this.#disk.sync();
    return lives;
  }

  async #finish(lives: LogLives, cutsPower: boolean): Promise<void> {
    if (cutsPower && this.#disk.type === 'ext4') await this.#disk.cutPower();
    await lives.check();
  }

  #count(lines: readonly Line[]): void {
    if (!lines.some(({ type }) => type === 'end')) this.kills++;
  }
}

function explained(what: string, run: () => Promise<void>): Promise<void> {
  return run().catch((cause: Error) => {
    throw new Error(`${what}: ${cause.message}`, { cause });
  });
}

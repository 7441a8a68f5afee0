import { cpSync, existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, extname, join } from 'node:path';
import { systemClock } from '../../../common/async/clock.ts';
import type { Random } from '../../../common/base/random.ts';
import { Ballast, isFullDisk } from './ballast.ts';
import { runToEnd } from './child.ts';
import { type Line, readJournal } from './journal.ts';
import type { KillPoint } from './kill-points.ts';
import { logAt, openState, PossibleStates } from './log-state.ts';
import { PowerLoss, readMark, WORST_CASE } from './power-loss.ts';
import type { Step } from './scripts.ts';
import type { SmallDisk } from './small-disk.ts';
import type { LogTask } from './tasks.ts';

const CHILD = join(import.meta.dirname, `log-child${extname(import.meta.filename)}`);
/** An unsynced reserve has many more outcomes than an appended file. */
const DRAWN_POWER_LOSSES = { usual: 1, reserve: 16 };

export interface LogLivesComponents {
  readonly random: Random;
  /** Has the log, and fills. */
  readonly disk: SmallDisk;
  /** Has the test's own files, and copies of the log. */
  readonly scratch: SmallDisk;
}

/** A new log that follows one script, in processes of which each continues after the last one's death. */
export class LogLives {
  readonly #components: LogLivesComponents;
  readonly #steps: readonly Step[];
  readonly #dir: string;
  readonly #work: string;
  readonly #power: PowerLoss;
  readonly #possible = new PossibleStates();
  #keys: readonly number[] = [1];
  #nextStep = 0;
  #mark: Buffer | undefined;

  constructor(components: LogLivesComponents, steps: readonly Step[]) {
    const { disk, scratch } = components;
    this.#components = components;
    this.#steps = steps;
    this.#dir = join(disk.root, 'raft', 'log');
    this.#work = join(scratch.root, 'work');
    new Ballast(disk.root).free();
    for (const dir of [dirname(this.#dir), this.#work]) {
      rmSync(dir, { recursive: true, force: true });
      mkdirSync(dir);
    }
    this.#power = new PowerLoss(join(this.#work, 'synced'));
  }

  get isOver(): boolean {
    return this.#nextStep === this.#steps.length;
  }

  /** Runs the remaining steps up to `point`. Throws if the log loses a write, also to a power failure now. */
  async live(point: KillPoint | undefined): Promise<Line[]> {
    const task: LogTask = {
      point,
      lifeMs: 0,
      journal: join(this.#work, 'journal'),
      synced: join(this.#work, 'synced'),
      root: this.#components.disk.root,
      dir: this.#dir,
      steps: this.#steps,
      firstStep: this.#nextStep,
      keys: this.#keys,
    };
    const path = join(this.#work, 'task.json');
    writeFileSync(path, JSON.stringify(task));
    writeFileSync(task.journal, '');
    this.#mark = readMark(this.#dir);
    await runToEnd(CHILD, path);
    const lines = readJournal(task.journal);
    for (const line of lines) this.#take(line);
    if (!existsSync(this.#dir)) return lines;
    await this.#checkCopy(WORST_CASE);
    const draws =
      DRAWN_POWER_LOSSES[this.#power.hasUnsyncedReserve(this.#dir) ? 'reserve' : 'usual'];
    for (let i = 0; i < draws; i++) await this.#checkCopy(this.#components.random);
    return lines;
  }

  /** The model's power failure, on the log itself. */
  losePower(): void {
    if (existsSync(this.#dir)) this.#power.strike(this.#dir, this.#mark, this.#components.random);
  }

  /** Opens the log where it is: first on the disk as the last life left it, then with space. */
  async check(): Promise<void> {
    const ballast = new Ballast(this.#components.disk.root);
    if (ballast.isPresent) {
      await this.#check(this.#dir).catch((error: unknown) => {
        if (!isFullDisk(error)) throw error;
      });
      ballast.free();
    }
    await this.#check(this.#dir);
  }

  #take(line: Line): void {
    if (line.type === 'failed') throw new Error(line.error);
    if (line.type === 'step') this.#nextStep = line.at + 1;
    if (line.type === 'keys') this.#keys = line.keys;
    if (line.type === 'attempted') this.#possible.attempted(line.state);
    if (line.type === 'found') this.#possible.check(line.state);
    // A manager acts on what it finds, so that must not be lost either.
    if (line.type === 'found' || line.type === 'acknowledged')
      this.#possible.acknowledged(line.state);
  }

  async #checkCopy(random: Random): Promise<void> {
    const copy = join(this.#work, 'copy');
    rmSync(copy, { recursive: true, force: true });
    cpSync(dirname(this.#dir), copy, { recursive: true });
    const lost = this.#power.apply(join(copy, 'log'), this.#mark, random);
    await this.#check(join(copy, 'log')).catch((cause: Error) => {
      throw new Error(`after a power failure (${lost}): ${cause.message}`, { cause });
    });
  }

  async #check(dir: string): Promise<void> {
    const { disk } = logAt(dir, this.#keys, systemClock);
    try {
      this.#possible.check(await openState(disk));
    } finally {
      await disk.close();
    }
  }
}

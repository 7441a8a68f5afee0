import { readFileSync } from 'node:fs';
import { errorMessage } from '../../../common/base/errors.ts';
import { Ballast, isFullDisk } from './ballast.ts';
import { Journal } from './journal.ts';
import { KillPoints } from './kill-points.ts';
import { scheduleOutage } from './outage.ts';
import { PowerLoss } from './power-loss.ts';
import type { LifeTask } from './tasks.ts';
import { watchLevel } from './watched-level.ts';

/** What all child processes share: one life, from reading the task to SIGKILL. */
export class ChildLife<Task extends LifeTask> {
  readonly task: Task;
  readonly journal: Journal;
  readonly points: KillPoints;

  /** The file with the task is the argument of this process. */
  constructor() {
    this.task = JSON.parse(readFileSync(process.argv[2] as string, 'utf8')) as Task;
    this.journal = new Journal(this.task.journal);
    this.points = new KillPoints(this.task.point);
  }

  /** Runs `live` and then kills this process, if it was not killed on the way. */
  async run(live: () => Promise<void>): Promise<void> {
    const power = new PowerLoss(this.task.synced);
    this.points.watchFiles((path) => power.synced(path));
    watchLevel(this.points, (path) => power.synced(path));
    try {
      await live();
      this.journal.write({ type: 'end', counts: [...this.points.counts] });
    } catch (error) {
      const { outage } = this.task;
      // A manager may refuse to start or to go on. Then its administrator frees the disk.
      if (outage && isFullDisk(error)) {
        new Ballast(outage.root).free();
        this.journal.write({ type: 'end', counts: [...this.points.counts] });
      } else
        this.journal.write({
          type: 'failed',
          error: (error as Error).stack ?? errorMessage(error),
        });
    }
    process.kill(process.pid, 'SIGKILL');
  }

  /** Reports that it is up and what it found. Its time to live, if it has one, starts here. */
  announce(found: readonly string[], unlockKey = ''): void {
    this.journal.write({ type: 'up', found, unlockKey });
    const { lifeMs, outage } = this.task;
    if (outage) scheduleOutage(this.points, outage);
    if (lifeMs > 0) setTimeout(() => process.kill(process.pid, 'SIGKILL'), lifeMs);
  }
}

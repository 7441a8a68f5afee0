import type { Clock } from '../../../../common/async/clock.ts';
import type { Random } from '../../../../common/base/random.ts';
import {
  type Attempt,
  type Controller,
  type ControllerComponents,
  type Key,
  keysFor,
} from '../../../controller/controller.ts';
import { protectionsAffectedBy } from '../../../model/volumes/copies/snapshot-group.ts';
import { isUnfinished } from '../../../model/volumes/restores.ts';
import type { ReadTx, StoreChange } from '../../../store/types.ts';
import { namesOf } from '../records.ts';
import { advanceSchedule } from './schedule.ts';
import { seriesKeys, seriesOfGroup } from './series.ts';

/** Timers are monotonic and schedules are not: a clock step or a host suspend is noticed this soon. */
const CLOCK_CHECK_MS = 300_000;
/** How often a backup that is due checks whether it can start. */
const OBSTACLE_CHECK_MS = 30_000;

type Components = ControllerComponents & { readonly clock: Clock; readonly random: Random };

/** Queues the backups of volumes and of the cluster's state when they are due. */
export class BackupScheduler implements Controller {
  readonly name = 'backup-schedules';
  readonly #components: Components;

  constructor(components: Components) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    return seriesKeys(tx);
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    if (change.kind === 'backupTarget')
      return change.type === 'create' ? seriesKeys(tx) : keysFor(change.kind, [change.object]);
    if (change.kind !== 'backupRun')
      return keysFor('protection', protectionsAffectedBy(change, tx));
    const run = change.object;
    return isUnfinished(run)
      ? []
      : seriesOfGroup(tx, run.target, namesOf(run)).map(({ key }) => key);
  }

  async reconcile(key: Key, { wakeIn }: Attempt): Promise<void> {
    const { store, clock, random } = this.#components;
    const now = clock.now();
    const dueAt = await store.update((tx) => advanceSchedule(tx, key, now, random));
    if (dueAt === Infinity) return;
    if (dueAt > now) wakeIn(dueAt - clock.now());
    // Aligned, so that all series share one wake-up.
    const periodMs = dueAt > now ? CLOCK_CHECK_MS : OBSTACLE_CHECK_MS;
    wakeIn(periodMs - (clock.monotonic() % periodMs));
  }
}

import type { Clock } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import type { CronSettings } from '../../common/cron/settings.ts';
import { errorMessage } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import { isGlobal } from '../model/modes.ts';
import { isRelevantNodeChange, isRelevantTaskChange } from '../model/relevance.ts';
import { StoreLoop } from '../store/store-loop.ts';
import type { Commit, Store, StoreChange, WriteTx } from '../store/types.ts';
import { advance, nextDeadline, readCronSettings } from './advance.ts';
import { isActive } from './history.ts';

export interface CronSchedulerComponents extends Pacing {
  readonly store: Store;
  readonly clock: Clock;
  readonly logger: Logger;
}

const RETRY_MS = 1_000;
/** Timers are monotonic and schedules are not: a clock step or a host suspend is noticed this soon. */
const CLOCK_CHECK_MS = 30_000;

/** The leader's loop that starts and ends the runs of cron jobs. All its state derives from the store. */
export class CronScheduler implements Startable {
  readonly #components: CronSchedulerComponents;
  readonly #loop: StoreLoop;
  /** By cron job: its next deadline on the wall clock. */
  readonly #deadlines = new Map<string, number>();
  /** Global jobs with an active run, whose outcome depends on the nodes. */
  readonly #activeGlobal = new Set<string>();
  readonly #dirty = new Set<string>();

  constructor(components: CronSchedulerComponents) {
    this.#components = components;
    this.#loop = new StoreLoop(components, {
      concerns: (commit) => this.#onCommit(commit),
      act: (signal) => this.#act(signal),
      retryMs: RETRY_MS,
      onFailure: (error) =>
        components.logger.warn({ err: errorMessage(error) }, 'failed to run cron jobs, retrying'),
    });
  }

  start(): Promise<void> {
    this.#markAll();
    return this.#loop.start();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  #markAll(): void {
    this.#components.store.view((tx) => {
      for (const { id, cronStatus } of tx.all('service')) if (cronStatus) this.#dirty.add(id);
    });
  }

  #onCommit({ changes, restored }: Commit): boolean {
    if (restored) this.#markAll();
    for (const change of changes)
      for (const id of this.#jobsAffectedBy(change)) this.#dirty.add(id);
    return this.#dirty.size > 0;
  }

  #jobsAffectedBy(change: StoreChange): Iterable<string> {
    switch (change.kind) {
      case 'service':
        return change.object.cronStatus ? [change.object.id] : [];
      case 'task': {
        const { serviceId } = change.object;
        return this.#deadlines.has(serviceId) && isRelevantTaskChange(change) ? [serviceId] : [];
      }
      case 'node':
        return this.#activeGlobal.size > 0 && isRelevantNodeChange(change)
          ? this.#activeGlobal
          : [];
      default:
        return [];
    }
  }

  async #act(signal: AbortSignal): Promise<void> {
    const { store, clock } = this.#components;
    const now = clock.now();
    for (const [id, deadline] of this.#deadlines) if (deadline <= now) this.#dirty.add(id);
    const ids = [...this.#dirty];
    this.#dirty.clear();
    const slices = new TimeSlices(this.#components, 'cron');
    const failures: unknown[] = [];
    const writes: Promise<void>[] = [];
    for (const id of ids) {
      if (signal.aborted) break;
      const write = store.update((tx) => this.#advance(tx, id));
      writes.push(
        write.catch((error) => {
          this.#dirty.add(id);
          failures.push(error);
        }),
      );
      if (slices.isUsedUp) await slices.next();
    }
    await Promise.all(writes);
    let earliest = Infinity;
    for (const deadline of this.#deadlines.values()) earliest = Math.min(earliest, deadline);
    if (earliest < Infinity) this.#loop.fireIn(Math.min(earliest - clock.now(), CLOCK_CHECK_MS));
    if (failures.length > 0) throw failures[0];
  }

  /** Decides inside the transaction, so that it cannot race with `job run` or an update. */
  #advance(tx: WriteTx, id: string): void {
    this.#deadlines.delete(id);
    this.#activeGlobal.delete(id);
    const service = tx.get('service', id);
    const settings = service && this.#settingsOf(service);
    if (!service || !settings) return;
    const advanced = advance(tx, service, settings, this.#components.clock.now());
    if (advanced !== service) tx.update('service', advanced);
    this.#deadlines.set(id, nextDeadline(advanced, settings));
    if (isGlobal(service) && advanced.cronStatus?.runs.some(isActive)) this.#activeGlobal.add(id);
  }

  #settingsOf(service: Service): CronSettings | undefined {
    const { settings, error } = readCronSettings(service);
    if (error)
      this.#components.logger.error(
        { serviceId: service.id, err: error },
        'cannot schedule cron job',
      );
    return settings;
  }
}

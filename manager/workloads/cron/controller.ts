import type { CronSettings } from '../../../common/formats/cron/settings.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import {
  type Attempt,
  type Controller,
  type ControllerComponents,
  type Key,
  keysFor,
} from '../../controller/controller.ts';
import { isGlobal } from '../../model/specs/modes.ts';
import { isRelevantNodeChange, isRelevantTaskChange } from '../../model/tasks/relevance.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';
import { advance, isCursorAhead, nextDeadline, readCronSettings, rewound } from './advance.ts';
import { isActive } from './history.ts';

/** Timers are monotonic and schedules are not: a clock step or a host suspend is noticed this soon. */
const CLOCK_CHECK_MS = 30_000;
/** How long a clock that went far back must stay there to be believed: NTP may yet correct it. */
const REWIND_AFTER_MS = 5 * 60_000;

/** Starts and ends the runs of cron jobs. */
export class CronScheduler implements Controller {
  readonly name = 'cron';
  readonly #components: ControllerComponents;
  /** Global jobs with an active run, whose outcome depends on the nodes. */
  readonly #activeGlobal = new Set<string>();
  /** By job whose cursor is far ahead of the clock; monotonic. */
  readonly #rewindAt = new Map<string, number>();

  constructor(components: ControllerComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    return keysFor(
      'service',
      [...tx.all('service')].filter(({ cronStatus }) => cronStatus),
    );
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    return keysFor('service', this.#jobsAffectedBy(change, tx));
  }

  /** Decides inside the transaction, so that it cannot race with `job run` or an update. */
  reconcile({ id }: Key, { wakeIn }: Attempt): Promise<void> {
    const { store, clock } = this.#components;
    return store.update((tx) => {
      this.#activeGlobal.delete(id);
      const service = tx.get('service', id);
      const rewindInMs = this.#untilRewind(id, service);
      const settings = service && this.#settingsOf(service);
      if (!service || !settings) return;
      if (rewindInMs > 0 && rewindInMs < Infinity) wakeIn(rewindInMs);
      const current = rewindInMs > 0 ? service : rewound(service, clock.now());
      const advanced = advance(tx, current, settings, clock.now());
      if (advanced !== service) tx.update('service', advanced);
      if (isGlobal(service) && advanced.cronStatus?.runs.some(isActive)) this.#activeGlobal.add(id);
      const deadline = nextDeadline(advanced, settings);
      if (deadline === Infinity) return;
      wakeIn(deadline - clock.now());
      // Aligned, so that all jobs share one wake-up.
      wakeIn(CLOCK_CHECK_MS - (clock.monotonic() % CLOCK_CHECK_MS));
    });
  }

  /** Infinity unless the job's cursor is far ahead. */
  #untilRewind(id: string, service: Service | undefined): number {
    const { clock } = this.#components;
    if (!service || !isCursorAhead(service, clock.now())) {
      this.#rewindAt.delete(id);
      return Infinity;
    }
    const rewindAt = this.#rewindAt.get(id) ?? clock.monotonic() + REWIND_AFTER_MS;
    this.#rewindAt.set(id, rewindAt);
    return rewindAt - clock.monotonic();
  }

  #jobsAffectedBy(change: StoreChange, tx: ReadTx): Iterable<string> {
    switch (change.kind) {
      case 'service':
        return change.object.cronStatus ? [change.object.id] : [];
      case 'task': {
        const { serviceId } = change.object;
        return tx.get('service', serviceId)?.cronStatus && isRelevantTaskChange(change)
          ? [serviceId]
          : [];
      }
      case 'node':
        return this.#activeGlobal.size > 0 && isRelevantNodeChange(change)
          ? this.#activeGlobal
          : [];
      default:
        return [];
    }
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

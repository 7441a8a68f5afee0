import { START_BLOCKERS } from '../../common/findings.ts';
import { CliError } from '../cli-error.ts';
import type { ApiClient } from '../client.ts';
import { describeFinding, serviceFindings } from './findings.ts';

const POLL_MS = 3_000;
/** Long enough for a daemon's restart, after which a task finds its data by itself. */
const DATA_TIMEOUT_MS = 30_000;

/** Asks the managers why the tasks that a command waits for do not start. Times are monotonic. */
export class StartWatch {
  readonly #api: Pick<ApiClient, 'get'>;
  readonly #serviceId: string;
  #polledAt: number;
  #unavailableSince: number | undefined;

  constructor(api: Pick<ApiClient, 'get'>, serviceId: string, now: number) {
    this.#api = api;
    this.#serviceId = serviceId;
    this.#polledAt = now;
  }

  /** The reason, if a poll is due and finds one. Throws once a task has lacked its data for too long. */
  async check(now: number): Promise<string | undefined> {
    if (now - this.#polledAt < POLL_MS) return undefined;
    this.#polledAt = now;
    const blockers = (await serviceFindings(this.#api, this.#serviceId)).filter(
      ({ kind, task }) => task && START_BLOCKERS.includes(kind),
    );
    const unavailable = blockers.find(
      ({ kind, severity }) => kind === 'volume-unavailable' && severity === 'error',
    );
    const since = this.#unavailableSince ?? now;
    this.#unavailableSince = unavailable && since;
    if (unavailable && now - since >= DATA_TIMEOUT_MS) {
      throw new CliError(
        `${describeFinding(unavailable)}\nNothing was cancelled: the task starts once its data is available.`,
      );
    }
    return blockers[0] && describeFinding(blockers[0]);
  }
}

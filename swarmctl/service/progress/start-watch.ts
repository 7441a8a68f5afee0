import { START_BLOCKERS } from '../../../common/api/health/findings.ts';
import { CliError } from '../../base/cli-error.ts';
import type { ApiClient } from '../../client/client.ts';
import { describeFinding, LastingErrors, serviceFindings } from './findings.ts';

const POLL_MS = 3_000;

/** Asks the managers why the tasks that a command waits for do not start. Times are monotonic. */
export class StartWatch {
  readonly #api: Pick<ApiClient, 'get'>;
  readonly #serviceId: string;
  readonly #errors = new LastingErrors();
  #polledAt: number;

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
    const ofData = blockers.filter(({ kind }) => kind === 'volume-unavailable');
    const unavailable = this.#errors.observe(ofData, now);
    if (unavailable) {
      throw new CliError(
        `${describeFinding(unavailable)}\nNothing was cancelled: the task starts once its data is available.`,
      );
    }
    return blockers[0] && describeFinding(blockers[0]);
  }
}

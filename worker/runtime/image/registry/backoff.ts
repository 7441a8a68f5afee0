import { type Clock, sleep } from '../../../../common/async/clock.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { retryAfterMs } from '../../../../common/net/retry-after.ts';
import { readErrors } from './errors.ts';
import type { RegistryResponse } from './response.ts';

const RETRY_DELAYS_MS = [250, 500, 1_000];
/** A request waits this long for `Retry-After` to pass; a longer pause fails it at once. */
const WAIT_MAX_MS = 30_000;
/** The window of Docker Hub's pull quota. */
const PAUSE_MAX_MS = 6 * 3_600_000;
const TRANSIENT_STATUSES = [408, 429, 500, 502, 503, 504];
const TRANSIENT_ERRORS = ['ECONNRESET', 'EPIPE', 'UND_ERR_SOCKET'];

export interface BackoffRequest {
  readonly host: string;
  /** Rate limits apply per account, so a login lifts the pause of anonymous requests. */
  readonly account: string;
  readonly isRepeatable: boolean;
  readonly signal?: AbortSignal | undefined;
}

interface Pause {
  /** On the monotonic clock. */
  readonly until: number;
  readonly reason: string;
}

/** Retries transient failures, and makes all requests to a host honour its `Retry-After`. */
export class Backoff {
  readonly #clock: Clock;
  readonly #pauses = new Map<string, Pause>();

  constructor(components: { readonly clock: Clock }) {
    this.#clock = components.clock;
  }

  /** Throws SWM_RESOURCE_EXHAUSTED during a long pause. */
  async run(
    request: BackoffRequest,
    send: () => Promise<RegistryResponse>,
  ): Promise<RegistryResponse> {
    const delays = request.isRepeatable ? RETRY_DELAYS_MS : [];
    for (let attempt = 0; ; attempt++) {
      await this.#awaitPause(request);
      const delay = delays[attempt];
      const response = await send().catch((error: Error) => {
        const { code = '' } = (error.cause ?? {}) as NodeJS.ErrnoException;
        if (delay === undefined || !TRANSIENT_ERRORS.includes(code)) throw error;
      });
      if (response && !TRANSIENT_STATUSES.includes(response.status)) return response;
      if (response) await this.#notePause(request, response);
      if (delay === undefined) return response as RegistryResponse;
      response?.discard();
      if (this.#remaining(request) < delay) await sleep(this.#clock, delay, request.signal);
    }
  }

  async #awaitPause(request: BackoffRequest): Promise<void> {
    const ms = this.#remaining(request);
    if (ms <= 0) return;
    if (ms <= WAIT_MAX_MS) return sleep(this.#clock, ms, request.signal);
    const { reason } = this.#pauses.get(keyOf(request)) as Pause;
    const time = new Date(this.#clock.now() + ms).toISOString().replace(/\.\d+/, '');
    const message = `${reason}; ${request.host} asked for no further requests until ${time}`;
    throw new SwarmError('SWM_RESOURCE_EXHAUSTED', message);
  }

  async #notePause(request: BackoffRequest, response: RegistryResponse): Promise<void> {
    const ms = retryAfterMs((name) => response.header(name), this.#clock.now());
    if (!(ms > 0)) return;
    const now = this.#clock.monotonic();
    for (const [key, { until }] of this.#pauses) if (until <= now) this.#pauses.delete(key);
    const { message } = (await readErrors(response)).unexpected();
    this.#pauses.set(keyOf(request), { until: now + Math.min(ms, PAUSE_MAX_MS), reason: message });
  }

  #remaining(request: BackoffRequest): number {
    return (this.#pauses.get(keyOf(request))?.until ?? -Infinity) - this.#clock.monotonic();
  }
}

const keyOf = ({ account, host }: BackoffRequest): string => `${host} ${account}`;

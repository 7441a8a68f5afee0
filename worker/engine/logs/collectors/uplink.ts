import { unlessAborted } from '../../../../common/async/abort.ts';
import { type BackoffPolicy, backoffMs } from '../../../../common/async/backoff.ts';
import { type Clock, sleep } from '../../../../common/async/clock.ts';
import { endsWithin } from '../../../../common/async/deadline.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { errorCode } from '../../../../common/base/system-errors.ts';
import type { CollectorSettings } from '../../../../common/docker/logs/collector-options.ts';
import { connectCollector, type Send } from './connection.ts';

const RETRY: BackoffPolicy = { initialMs: 100, maxMs: 5_000 };
const SLOW_MS = 5_000;

/** The connection to one container's collector. It is opened on demand and reopened after a failure. */
export class Uplink {
  readonly #clock: Clock;
  readonly #settings: CollectorSettings;
  #connection: { readonly send: Promise<Send>; readonly closed: AbortController } | undefined;

  constructor(clock: Clock, settings: CollectorSettings) {
    this.#clock = clock;
    this.#settings = settings;
  }

  /** Retries until the packets are sent, and reports each failure or delay. Rejects only on abort. */
  async deliver(
    packets: readonly Buffer[],
    onProblem: (problem: string) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      signal.throwIfAborted();
      const wasOpen = this.#connection !== undefined;
      try {
        const sent = (await unlessAborted(this.#connect(), signal))(packets);
        // Closing a slow connection would only send the same lines again.
        while (!(await endsWithin(this.#clock, SLOW_MS, sent, signal))) {
          signal.throwIfAborted();
          await onProblem('it is not reading');
        }
        return;
      } catch (error) {
        this.close();
        signal.throwIfAborted();
        // Collectors close idle connections, which is no outage.
        if (wasOpen) continue;
        await onProblem(errorMessage(error) || (errorCode(error) ?? 'cannot connect'));
        const delayMs = this.#settings.retryMs ?? backoffMs(RETRY, attempt);
        await sleep(this.#clock, Math.max(delayMs, RETRY.initialMs), signal);
      }
    }
  }

  close(): void {
    this.#connection?.closed.abort();
    this.#connection = undefined;
  }

  #connect(): Promise<Send> {
    if (!this.#connection) {
      const closed = new AbortController();
      const send = connectCollector(this.#clock, this.#settings, closed.signal);
      this.#connection = { closed, send };
    }
    return this.#connection.send;
  }
}

import { sleep } from '../../../common/async/clock.ts';
import { errorMessage, isSwarmError } from '../../../common/base/errors.ts';
import type { PublishLogsMessage, SubscriptionMessage } from '../../../proto/gen/swarm/logs.ts';
import type { ManagerConnection } from '../session/connection.ts';
import { TaskLogs, type TaskLogsComponents } from './task-logs.ts';

const RETRY_MS = 1_000;

/** Sends the logs of this node's tasks to those who subscribe to them, over the session's connection. */
export class LogPublisher {
  readonly #components: TaskLogsComponents;
  readonly #nodeId: string;

  constructor(components: TaskLogsComponents, init: { nodeId: string }) {
    this.#components = components;
    this.#nodeId = init.nodeId;
  }

  /** Goes on until aborted: trouble with logs does not end a session. */
  async run(connection: ManagerConnection, signal: AbortSignal): Promise<never> {
    const { clock, logger } = this.#components;
    for (;;) {
      try {
        await this.#listen(connection, signal);
      } catch (error) {
        signal.throwIfAborted();
        logger.warn({ err: errorMessage(error) }, 'failed to listen for log subscriptions');
      }
      await sleep(clock, RETRY_MS, signal);
    }
  }

  async #listen(connection: ManagerConnection, signal: AbortSignal): Promise<void> {
    const open = new Map<string, AbortController>();
    const lost = new AbortController();
    try {
      for await (const subscription of connection.listenSubscriptions(signal)) {
        const { id, close } = subscription;
        open.get(id)?.abort(new Error('the subscription was closed'));
        open.delete(id);
        if (close) continue;
        const stop = new AbortController();
        open.set(id, stop);
        const ended = AbortSignal.any([stop.signal, lost.signal, signal]);
        void this.#publish(connection, subscription, ended).finally(() => {
          if (open.get(id) === stop) open.delete(id);
        });
      }
    } finally {
      lost.abort(new Error('the manager connection was lost'));
    }
  }

  async #publish(
    connection: ManagerConnection,
    subscription: SubscriptionMessage,
    signal: AbortSignal,
  ): Promise<void> {
    try {
      await connection.publishLogs(this.#messages(subscription, signal), signal);
    } catch (error) {
      if (signal.aborted) return;
      const { logger } = this.#components;
      logger.info(
        { subscription: subscription.id, err: errorMessage(error) },
        'failed to publish logs',
      );
    }
  }

  async *#messages(
    subscription: SubscriptionMessage,
    signal: AbortSignal,
  ): AsyncGenerator<PublishLogsMessage> {
    const subscriptionId = subscription.id;
    const logs = new TaskLogs(this.#components, { nodeId: this.#nodeId, subscription });
    // The manager learns at once which subscription this is, also when there is nothing to send.
    const empty = { subscriptionId, messages: [], close: false };
    yield { ...empty, searches: true };
    try {
      for await (const messages of logs.read(signal))
        yield { ...empty, messages, isCaughtUp: messages.length === 0 };
      yield { ...empty, close: true };
    } catch (error) {
      if (!isSwarmError(error, 'SWM_INVALID_ARGUMENT')) throw error;
      yield { ...empty, close: true, error: `${error.message}. ${error.hint ?? ''}`.trim() };
    }
  }
}

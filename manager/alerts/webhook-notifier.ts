import { sleep } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { TriggerLoop } from '../../common/async/trigger-loop.ts';
import { errorMessage } from '../../common/errors.ts';
import { newId } from '../../common/ids.ts';
import { ALERT_LIMITS } from '../../common/limits/alerts.ts';
import type { Logger } from '../../common/logger.ts';
import type { Random } from '../../common/random.ts';
import type { WebhookBatch } from '../../proto/gen/swarm/alerts.ts';
import { StoreLoop } from '../store/store-loop.ts';
import type { Store, WriteTx } from '../store/types.ts';
import { type DeliveryComponents, deliver } from './deliver.ts';
import { alertNotification } from './notification.ts';
import { describeTransition, undelivered } from './outbox.ts';

export interface WebhookNotifierComponents extends DeliveryComponents {
  readonly store: Store;
  readonly random: Random;
  readonly logger: Logger;
}

const RETRY_MS = 1_000;
/** The pause after a delivery, so that a burst of alerts shares few requests. */
const PAUSE_MS = 5_000;

/** Delivers the stored alerts. Each webhook has its own loop, so a slow one delays no other. */
export class WebhookNotifier implements Startable {
  readonly #components: WebhookNotifierComponents;
  readonly #clusterId: string;
  readonly #loop: StoreLoop;
  readonly #senders = new Map<string, TriggerLoop>();

  constructor(components: WebhookNotifierComponents, init: { readonly clusterId: string }) {
    this.#components = components;
    this.#clusterId = init.clusterId;
    this.#loop = new StoreLoop(components, {
      concerns: ({ changes }) => changes.some(({ kind }) => kind === 'alert' || kind === 'webhook'),
      act: () => this.#reconcileSenders(),
      retryMs: RETRY_MS,
      onFailure: this.#onFailure,
    });
  }

  start(): Promise<void> {
    return this.#loop.start();
  }

  async stop(): Promise<void> {
    await this.#loop.stop();
    await Promise.all(Array.from(this.#senders.values(), (sender) => sender.stop()));
  }

  readonly #onFailure = (error: unknown): void =>
    this.#components.logger.warn(
      { err: errorMessage(error) },
      'failed to record a notification, retrying',
    );

  async #reconcileSenders(): Promise<void> {
    const ids = this.#components.store.view((tx) => Array.from(tx.all('webhook'), ({ id }) => id));
    for (const [id, sender] of this.#senders) {
      if (ids.includes(id)) sender.fire();
      else {
        this.#senders.delete(id);
        await sender.stop();
      }
    }
    for (const id of ids.filter((each) => !this.#senders.has(each))) {
      const sender = new TriggerLoop(this.#components, {
        act: (signal) => this.#drain(id, signal),
        retryMs: RETRY_MS,
        onFailure: this.#onFailure,
      });
      this.#senders.set(id, sender);
      await sender.start();
    }
  }

  async #drain(id: string, signal: AbortSignal): Promise<void> {
    const { store, clock, logger } = this.#components;
    for (;;) {
      const batch = await store.update((tx) => this.#openBatch(tx, id));
      const webhook = store.view((tx) => tx.get('webhook', id));
      if (!batch || !webhook) return;
      const alerts = store
        .view((tx) => undelivered(tx, webhook))
        .filter(({ sequence }) => sequence <= batch.lastSequence)
        .map(describeTransition);
      const notification = alertNotification(batch.id, this.#clusterId, alerts);
      const error = await deliver(this.#components, webhook, notification, signal);
      const failures = error ? (webhook.lastAttempt?.failures ?? 0) + 1 : 0;
      if (failures === 1) {
        logger.warn(
          { webhook: webhook.spec?.annotations?.name, err: error },
          'failed to notify a webhook, retrying',
        );
      }
      await store.update((tx) => {
        const current = tx.get('webhook', id);
        if (!current) return;
        const lastAttempt = { at: new Date(clock.now()), error, failures };
        const progress = error ? {} : { batch: undefined, deliveredSequence: batch.lastSequence };
        tx.update('webhook', { ...current, lastAttempt, ...progress });
      });
      await sleep(clock, error ? backoffMs(failures) : PAUSE_MS, signal);
    }
  }

  /** The batch that is being retried, or else a new one; undefined if there is nothing to send. */
  #openBatch(tx: WriteTx, id: string): WebhookBatch | undefined {
    const webhook = tx.get('webhook', id);
    if (!webhook || webhook.batch) return webhook?.batch;
    const last = undelivered(tx, webhook).slice(0, ALERT_LIMITS.batch.max).at(-1);
    if (!last) return undefined;
    const batch = { id: newId(this.#components.random), lastSequence: last.sequence };
    tx.update('webhook', { ...webhook, batch });
    return batch;
  }
}

function backoffMs(failures: number): number {
  return Math.min(RETRY_MS * 2 ** (failures - 1), ALERT_LIMITS.backoff.max * 1_000);
}

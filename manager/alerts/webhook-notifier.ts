import { type BackoffPolicy, backoffMs } from '../../common/async/backoff.ts';
import { newId } from '../../common/ids.ts';
import { ALERT_LIMITS } from '../../common/limits/alerts.ts';
import type { Logger } from '../../common/logger.ts';
import type { Random } from '../../common/random.ts';
import type { WebhookBatch } from '../../proto/gen/swarm/alerts.ts';
import { type Attempt, type Controller, type Key, keysFor } from '../controller/controller.ts';
import type { ReadTx, Store, StoreChange, WriteTx } from '../store/types.ts';
import { type DeliveryComponents, deliver } from './deliver.ts';
import { alertNotification } from './notification.ts';
import { describeTransition, undelivered } from './outbox.ts';

export interface WebhookNotifierComponents extends DeliveryComponents {
  readonly store: Store;
  readonly random: Random;
  readonly logger: Logger;
  readonly clusterId: string;
}

const DELIVERY_BACKOFF: BackoffPolicy = {
  initialMs: 1_000,
  maxMs: ALERT_LIMITS.backoff.max * 1_000,
};
/** The pause after a delivery, so that a burst of alerts shares few requests. */
const PAUSE_MS = 5_000;

/** Delivers the stored alerts. Each webhook has its own key, so a slow one delays no other. */
export class WebhookNotifier implements Controller {
  readonly name = 'webhooks';
  readonly #components: WebhookNotifierComponents;
  /** By webhook, monotonic. A new alert does not end the pause. */
  readonly #pausedUntil = new Map<string, number>();

  constructor(components: WebhookNotifierComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    return keysFor('webhook', tx.all('webhook'));
  }

  keysOf({ kind, object }: StoreChange, tx: ReadTx): Key[] {
    if (kind === 'webhook') return [{ kind, id: object.id }];
    return kind === 'alert' ? this.initialKeys(tx) : [];
  }

  isSuperseded({ id }: Key): boolean {
    return this.#components.store.view((tx) => !tx.get('webhook', id));
  }

  async reconcile(key: Key, { signal, wakeIn }: Attempt): Promise<void> {
    const { store, clock, logger, clusterId } = this.#components;
    const { id } = key;
    const waitMs = (this.#pausedUntil.get(id) ?? -Infinity) - clock.monotonic();
    if (waitMs > 0 && !this.isSuperseded(key)) return wakeIn(waitMs);
    this.#pausedUntil.delete(id);
    const batch = await store.update((tx) => this.#openBatch(tx, id));
    const webhook = store.view((tx) => tx.get('webhook', id));
    if (!batch || !webhook) return;
    const alerts = store
      .view((tx) => undelivered(tx, webhook))
      .filter(({ sequence }) => sequence <= batch.lastSequence)
      .map(describeTransition);
    const notification = alertNotification(batch.id, clusterId, alerts);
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
    const pauseMs = error ? backoffMs(DELIVERY_BACKOFF, failures) : PAUSE_MS;
    this.#pausedUntil.set(id, clock.monotonic() + pauseMs);
    wakeIn(pauseMs);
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

import { backoffMs } from '../../../../common/async/backoff.ts';
import { newId } from '../../../../common/base/ids.ts';
import type { Random } from '../../../../common/base/random.ts';
import { ALERT_LIMITS } from '../../../../common/limits/alerts.ts';
import type { WebhookBatch } from '../../../../proto/gen/swarm/alerts.ts';
import {
  type Attempt,
  type Controller,
  type ControllerComponents,
  type Key,
  keysFor,
} from '../../../controller/controller.ts';
import { raiseRequiredLevel, supportsLevel } from '../../../model/nodes/cluster-level.ts';
import type { ReadTx, StoreChange, WriteTx } from '../../../store/types.ts';
import { describeTransition, undelivered } from '../outbox.ts';
import { type DeliveryComponents, deliver } from './deliver.ts';
import { alertNotification } from './notification.ts';
import { type BatchOutcome, DELIVERY_BACKOFF, outcomeOf } from './retry-policy.ts';

export interface WebhookNotifierComponents extends ControllerComponents, DeliveryComponents {
  readonly random: Random;
  readonly clusterId: string;
}

/** The pause after a delivery, so that a burst of alerts shares few requests. */
const PAUSE_MS = 5_000;
const DROP_COUNT_LEVEL = 3;

/** Delivers the stored alerts. Each webhook has its own key, so a slow one delays no other. */
export class WebhookNotifier implements Controller {
  readonly name = 'webhooks';
  readonly #components: WebhookNotifierComponents;
  /** By webhook, monotonic. A new alert does not end the pause. */
  readonly #pausedUntil = new Map<string, number>();
  /** By webhook, from a split until its queue is empty. */
  readonly #batchSizes = new Map<string, number>();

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
    if (!batch || !webhook) {
      this.#batchSizes.delete(id);
      return;
    }
    const alerts = store
      .view((tx) => undelivered(tx, webhook))
      .filter(({ sequence }) => sequence <= batch.lastSequence)
      .map(describeTransition);
    const notification = alertNotification(batch.id, clusterId, alerts);
    const delivery = await deliver(this.#components, webhook, notification, signal);
    const { error } = delivery;
    const failures = error ? (webhook.lastAttempt?.failures ?? 0) + 1 : 0;
    const outcome = outcomeOf(delivery, alerts.length, failures);
    const details = { webhook: webhook.spec?.annotations?.name, err: error };
    if (outcome === 'drop') {
      const { text } = notification;
      logger.error({ ...details, text }, 'dropped a notification that a webhook rejects');
    } else if (failures === 1) logger.warn(details, 'failed to notify a webhook, retrying');
    this.#resize(id, outcome, alerts.length);
    await store.update((tx) => {
      const current = tx.get('webhook', id);
      if (!current) return;
      const next = { ...current, lastAttempt: { at: new Date(clock.now()), error, failures } };
      if (outcome !== 'retry') next.batch = undefined;
      if (outcome === 'delivered' || outcome === 'drop')
        next.deliveredSequence = batch.lastSequence;
      if (outcome === 'drop' && supportsLevel(tx, DROP_COUNT_LEVEL)) {
        raiseRequiredLevel(tx, DROP_COUNT_LEVEL);
        next.dropped = (current.dropped ?? 0) + alerts.length;
      }
      tx.update('webhook', next);
    });
    const pauseMs = error
      ? backoffMs(DELIVERY_BACKOFF, outcome === 'retry' ? failures : 1)
      : PAUSE_MS;
    this.#pausedUntil.set(id, clock.monotonic() + pauseMs);
    wakeIn(pauseMs);
  }

  #resize(id: string, outcome: BatchOutcome, size: number): void {
    if (outcome === 'split') this.#batchSizes.set(id, Math.ceil(size / 2));
    else if (outcome === 'delivered' && this.#batchSizes.has(id)) {
      this.#batchSizes.set(id, Math.min(2 * size, ALERT_LIMITS.batch.max));
    }
  }

  /** The batch that is being retried, or else a new one; undefined if there is nothing to send. */
  #openBatch(tx: WriteTx, id: string): WebhookBatch | undefined {
    const webhook = tx.get('webhook', id);
    if (!webhook || webhook.batch) return webhook?.batch;
    const size = this.#batchSizes.get(id) ?? ALERT_LIMITS.batch.max;
    const last = undelivered(tx, webhook).slice(0, size).at(-1);
    if (!last) return undefined;
    const batch = { id: newId(this.#components.random), lastSequence: last.sequence };
    tx.update('webhook', { ...webhook, batch });
    return batch;
  }
}

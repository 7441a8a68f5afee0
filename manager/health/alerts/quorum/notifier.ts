import type { AlertObject } from '../../../../common/api/health/alerts.ts';
import { backoffMs } from '../../../../common/async/backoff.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { newId } from '../../../../common/base/ids.ts';
import { ALERT_LIMITS } from '../../../../common/limits/alerts.ts';
import { type Files, machineFiles } from '../../../../common/system/storage/files.ts';
import type { ConsensusApi } from '../../../consensus/types.ts';
import {
  type Attempt,
  CLUSTER,
  type Controller,
  type Key,
} from '../../../controller/controller.ts';
import type { StorageFault } from '../../../model/health/storage-fault.ts';
import type { StoreChange } from '../../../store/types.ts';
import { type DeliveryComponents, deliver } from '../delivery/deliver.ts';
import { alertNotification } from '../delivery/notification.ts';
import { DELIVERY_BACKOFF, outcomeOf } from '../delivery/retry-policy.ts';
import type { AlertEvaluatorComponents } from '../evaluation/alert-evaluator.ts';
import { quorumHoldDownMs, quorumProblem } from './condition.ts';
import {
  type PendingNotification,
  parseQuorumState,
  QUORUM_FORMAT,
  type QuorumState,
} from './state.ts';

/** A manager that restarts and fails again raises one alert. */
const STORE_CLEAR_MS = 30_000;

export interface QuorumNotifierComponents extends AlertEvaluatorComponents, DeliveryComponents {
  readonly consensus: Pick<ConsensusApi, 'members' | 'onMembers'>;
  readonly diskGuard?: {
    readonly fault: StorageFault | undefined;
    onChange(listener: () => void): () => void;
  };
  readonly clusterId: string;
  readonly files?: Files | undefined;
  readonly statePath: string;
}

/** Runs on every manager. Tells the stored webhooks what the store cannot: that it has no leader or cannot commit. */
export class QuorumNotifier implements Controller {
  readonly name = 'quorum-alert';
  readonly throttleMs = 1_000;
  readonly #components: QuorumNotifierComponents;
  readonly #failures = new WeakMap<PendingNotification, number>();
  #state: QuorumState = { outbox: [] };
  #isLoaded = false;
  #leaderlessSince: number | undefined;
  #writableSince: number | undefined;

  constructor(components: QuorumNotifierComponents) {
    this.#components = components;
  }

  /** The firing alert, or else the condition within its hold-down time. */
  current(): AlertObject | undefined {
    const { store, consensus, diskGuard } = this.#components;
    const problem = store.view((tx) => quorumProblem(tx, consensus.members(), diskGuard?.fault));
    const { firing } = this.#state;
    return problem && (firing?.kind === problem.kind ? firing : { status: 'detected', ...problem });
  }

  initialKeys(): Key[] {
    return [CLUSTER];
  }

  keysOf({ kind, type }: StoreChange): Key[] {
    return kind === 'webhook' && type !== 'update' ? [CLUSTER] : [];
  }

  watch(enqueue: Attempt['enqueue']): () => void {
    const { consensus, diskGuard } = this.#components;
    const onChange = (): void => enqueue([CLUSTER]);
    const subscriptions = [consensus.onMembers(onChange), diskGuard?.onChange(onChange)];
    return () => {
      for (const unsubscribe of subscriptions) unsubscribe?.();
    };
  }

  async reconcile(_key: Key, attempt: Attempt): Promise<void> {
    if (!this.#isLoaded) await this.#load();
    const transition = this.#transition(attempt);
    if (transition) await this.#queue(transition);

    const { firing, outbox } = this.#state;
    const oldest = [...new Map(outbox.toReversed().map((each) => [each.webhookId, each])).values()];
    const isSettled = await Promise.all(oldest.map((each) => this.#send(each, attempt)));
    const settled = oldest.filter((_, index) => isSettled[index]);
    if (settled.length === 0) return;
    await this.#save({ firing, outbox: outbox.filter((each) => !settled.includes(each)) });
    attempt.enqueue([CLUSTER]);
  }

  /** The start or the end of the alert, if one is due. */
  #transition({ wakeIn }: Attempt): AlertObject | undefined {
    const { clock, consensus, random, store, alertTimeScale = 1 } = this.#components;
    const { firing } = this.#state;
    const alert = this.current();
    const now = new Date(clock.now()).toISOString();
    if (alert?.kind === 'store-unwritable') this.#writableSince = undefined;
    if (!alert || (firing && firing.kind !== alert.kind)) {
      this.#leaderlessSince = undefined;
      if (firing?.kind === 'store-unwritable' && !this.#hasRecovered(wakeIn)) return undefined;
      if (alert) wakeIn(0);
      return firing && { ...firing, status: 'resolved', endedAt: now };
    }
    if (firing || store.view((tx) => tx.count('webhook') === 0)) return undefined;
    this.#leaderlessSince ??= clock.monotonic();
    const dueAt =
      this.#leaderlessSince + quorumHoldDownMs(alert, consensus.members()) * alertTimeScale;
    const waitMs = dueAt - clock.monotonic();
    if (waitMs <= 0) return { ...alert, id: newId(random), status: 'firing', startedAt: now };
    wakeIn(waitMs);
    return undefined;
  }

  #hasRecovered(wakeIn: Attempt['wakeIn']): boolean {
    const { clock, diskGuard, alertTimeScale = 1 } = this.#components;
    // A removal resumes writes for a while, also if it frees nothing.
    if (diskGuard?.fault) return false;
    this.#writableSince ??= clock.monotonic();
    const waitMs = this.#writableSince + STORE_CLEAR_MS * alertTimeScale - clock.monotonic();
    if (waitMs > 0) wakeIn(waitMs);
    return waitMs <= 0;
  }

  #queue(alert: AlertObject): Promise<void> {
    const { store, random } = this.#components;
    const added = store.view((tx) =>
      Array.from(tx.all('webhook'), ({ id }) => ({ id: newId(random), webhookId: id, alert })),
    );
    return this.#save({
      firing: alert.status === 'firing' ? alert : undefined,
      outbox: [...this.#state.outbox, ...added].slice(-ALERT_LIMITS.backlog.max),
    });
  }

  /** Resolves with false if the notification is to be retried. */
  async #send(pending: PendingNotification, { signal, wakeIn }: Attempt): Promise<boolean> {
    const { store, logger, clusterId } = this.#components;
    const webhook = store.view((tx) => tx.get('webhook', pending.webhookId));
    if (!webhook) return true;
    const notification = alertNotification(pending.id, clusterId, [pending.alert]);
    const delivery = await deliver(this.#components, webhook, notification, signal);
    if (!delivery.error) return true;
    const failures = (this.#failures.get(pending) ?? 0) + 1;
    this.#failures.set(pending, failures);
    const outcome = outcomeOf(delivery, 1, failures);
    const details = { webhook: webhook.spec?.annotations?.name, err: delivery.error, outcome };
    logger.warn(details, 'failed to notify a webhook of the quorum');
    if (outcome === 'retry') wakeIn(backoffMs(DELIVERY_BACKOFF, failures));
    return outcome !== 'retry';
  }

  async #load(): Promise<void> {
    const { files = machineFiles, statePath, logger } = this.#components;
    this.#isLoaded = true;
    try {
      const text = await files.read(statePath);
      if (text !== undefined) this.#state = parseQuorumState(text, statePath);
    } catch (error) {
      logger.warn({ err: errorMessage(error) }, 'ignored the stored quorum alert');
    }
  }

  /** A full disk may be why the quorum is lost, so it must not hold the alert back. */
  async #save(state: QuorumState): Promise<void> {
    const { files = machineFiles, statePath, logger } = this.#components;
    this.#state = state;
    await files
      .write(statePath, JSON.stringify(QUORUM_FORMAT.stamp(state)), 0o600)
      .catch((error) =>
        logger.warn({ err: errorMessage(error) }, 'failed to store the quorum alert'),
      );
  }
}

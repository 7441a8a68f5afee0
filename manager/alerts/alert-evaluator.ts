import { abbreviate } from '../../common/abbreviate.ts';
import type { AlertKind } from '../../common/alerts.ts';
import { sleep } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import { withoutCheckOutput } from '../../common/docker/task-errors.ts';
import { errorMessage } from '../../common/errors.ts';
import { groupBy } from '../../common/group-by.ts';
import { newId } from '../../common/ids.ts';
import { ALERT_LIMITS } from '../../common/limits/alerts.ts';
import type { Logger } from '../../common/logger.ts';
import type { Random } from '../../common/random.ts';
import { Alert } from '../../proto/gen/swarm/alerts.ts';
import type { VolumeClaim } from '../../proto/gen/swarm/objects.ts';
import { StoreLoop } from '../store/store-loop.ts';
import type { Commit, Store, StoreChange, WriteTx } from '../store/types.ts';
import { allTargets, type Condition, conditionsOf, type Target } from './conditions.ts';
import { HoldDown } from './hold-down.ts';
import { isAwaited, isFiring, lastSequence, obsoleteAlerts, subjectOf } from './outbox.ts';

export interface AlertEvaluatorComponents extends Pacing {
  readonly store: Store;
  readonly random: Random;
  readonly logger: Logger;
  /** Multiplies the hold-down times. */
  readonly alertTimeScale?: number | undefined;
}

/** An object whose evaluation is due at a time, whether or not it changes. */
interface Watch {
  readonly target: Target;
  readonly holdDown: HoldDown;
  readonly next: number;
}

type Write = (tx: WriteTx, sequence: number) => void;

/** The pause after a pass, during which changes accumulate. */
const PAUSE_MS = 1_000;
const REMOVALS_PER_WRITE = 100;

/** The leader's loop that starts and ends alerts. It is idle while the swarm has no webhook. */
export class AlertEvaluator implements Startable {
  readonly #components: AlertEvaluatorComponents;
  readonly #loop: StoreLoop;
  readonly #dirty = new Map<string, Target>();
  readonly #watches = new Map<string, Watch>();
  #needsFullPass = true;

  constructor(components: AlertEvaluatorComponents) {
    this.#components = components;
    this.#loop = new StoreLoop(components, {
      concerns: (commit) => this.#onCommit(commit),
      act: (signal) => this.#act(signal),
      retryMs: PAUSE_MS,
      onFailure: (error) => {
        this.#needsFullPass = true;
        components.logger.warn({ err: errorMessage(error) }, 'failed to evaluate alerts, retrying');
      },
    });
  }

  start(): Promise<void> {
    return this.#loop.start();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  #hasWebhook(): boolean {
    return this.#components.store.view((tx) => tx.count('webhook') > 0);
  }

  #onCommit({ changes, restored }: Commit): boolean {
    if (restored) this.#needsFullPass = true;
    const hasWebhook = this.#hasWebhook();
    let hasWebhookChange = false;
    for (const change of changes) {
      if (change.kind === 'webhook') {
        hasWebhookChange = true;
        if (change.type === 'create') this.#needsFullPass = true;
      } else if (hasWebhook) this.#mark(this.#targetsOf(change));
    }
    return hasWebhookChange || this.#dirty.size > 0;
  }

  #targetsOf({ kind, object }: StoreChange): Target[] {
    if (kind === 'task') return object.serviceId ? [{ type: 'service', id: object.serviceId }] : [];
    if (kind === 'service' || kind === 'node') return [{ type: kind, id: object.id }];
    if (kind === 'alert') return [{ type: subjectOf(object).type, id: object.objectId }];
    if (kind === 'claim') return this.#usersOf(object);
    if (kind !== 'stack') return [];
    const stack = object.spec?.annotations?.name ?? '';
    const services = this.#components.store.view((tx) => tx.find('service', { stack }));
    return [
      { type: kind, id: object.id },
      ...services.map(({ id }) => ({ type: 'service' as const, id })),
    ];
  }

  #usersOf({ owners, formerOwners, stamp }: VolumeClaim): Target[] {
    const slots = [...owners, ...formerOwners, ...(stamp?.users ?? [])];
    const names = [...new Set(slots.map(({ service }) => service))];
    return this.#components.store
      .view((tx) => names.flatMap((name) => tx.find('service', { name })))
      .map(({ id }) => ({ type: 'service', id }));
  }

  #mark(targets: readonly Target[]): void {
    for (const target of targets) this.#dirty.set(target.id, target);
  }

  async #act(signal: AbortSignal): Promise<void> {
    const { clock } = this.#components;
    if (!this.#hasWebhook()) {
      this.#dirty.clear();
      this.#watches.clear();
      return this.#prune();
    }
    await this.#evaluateDue();
    await this.#prune();
    await sleep(clock, PAUSE_MS, signal);
    let next = Infinity;
    for (const watch of this.#watches.values()) next = Math.min(next, watch.next);
    if (next < Infinity) this.#loop.fireIn(Math.max(0, next - clock.monotonic()));
  }

  async #evaluateDue(): Promise<void> {
    const { store, clock } = this.#components;
    const firing = store.view((tx) => [...tx.all('alert')]).filter(isFiring);
    if (this.#needsFullPass) this.#mark([...store.view(allTargets), ...firing.map(subjectOf)]);
    this.#needsFullPass = false;
    const now = clock.monotonic();
    for (const { target, next } of this.#watches.values()) if (next <= now) this.#mark([target]);
    const targets = [...this.#dirty.values()];
    this.#dirty.clear();
    const byObject = groupBy(firing, ({ objectId }) => objectId);
    const slices = new TimeSlices(this.#components, 'alerts: evaluate');
    const writes: Write[] = [];
    for (const target of targets) {
      writes.push(...this.#evaluate(target, byObject.get(target.id) ?? []));
      if (slices.isUsedUp) await slices.next();
    }
    if (writes.length === 0) return;
    // Only this loop assigns sequence numbers, and its earlier writes are committed.
    const first = store.view(lastSequence) + 1;
    await store.batch(writes.entries(), (tx, [index, write]) => write(tx, first + index));
  }

  #evaluate(target: Target, firing: readonly Alert[]): Write[] {
    const { store, clock, alertTimeScale } = this.#components;
    const kinds = firing.map(({ kind }) => kind as AlertKind);
    const conditions = store.view((tx) =>
      conditionsOf(tx, target, clock.now(), (kind) => kinds.includes(kind)),
    );
    const holdDown = this.#watches.get(target.id)?.holdDown ?? new HoldDown(alertTimeScale);
    const { start, end, next } = holdDown.observe(conditions, kinds, clock.monotonic());
    if (next < Infinity) this.#watches.set(target.id, { target, holdDown, next });
    else this.#watches.delete(target.id);
    return [
      ...firing
        .filter(({ kind }) => end.includes(kind as AlertKind))
        .map((alert) => this.#end(alert)),
      ...start.map((condition) => this.#start(condition)),
    ];
  }

  #start({ kind, object, summary, advice }: Condition): Write {
    const { clock, random } = this.#components;
    const alert = Alert.fromPartial({
      id: newId(random),
      kind,
      objectType: object.type,
      objectId: object.id,
      objectName: object.name,
      // A health check's output is a log, which webhooks and viewers do not get.
      summary: abbreviate(withoutCheckOutput(summary), ALERT_LIMITS.summary.max),
      advice,
      startedAt: new Date(clock.now()),
    });
    return (tx, startSequence) => tx.create('alert', { ...alert, startSequence });
  }

  #end(alert: Alert): Write {
    const endedAt = new Date(this.#components.clock.now());
    return (tx, endSequence) => tx.update('alert', { ...alert, endedAt, endSequence });
  }

  async #prune(): Promise<void> {
    const { store, logger } = this.#components;
    while (store.view(obsoleteAlerts).length > 0) {
      // Decided again in the transaction: a webhook or a batch may have been proposed meanwhile.
      const dropped = await store.update((tx) => {
        const obsolete = obsoleteAlerts(tx).slice(0, REMOVALS_PER_WRITE);
        for (const { id } of obsolete) tx.remove('alert', id);
        return obsolete.filter((alert) => isAwaited(tx, alert)).length;
      });
      if (dropped > 0)
        logger.warn({ dropped }, 'dropped resolved alerts that a webhook never accepted');
    }
  }
}

import type { AlertKind } from '../../../../common/api/health/alerts.ts';
import { abbreviate } from '../../../../common/base/abbreviate.ts';
import { newId } from '../../../../common/base/ids.ts';
import type { Random } from '../../../../common/base/random.ts';
import { ALERT_LIMITS } from '../../../../common/limits/alerts.ts';
import { withoutHiddenValues } from '../../../../common/workloads/hidden-values.ts';
import { withoutCheckOutput } from '../../../../common/workloads/tasks/errors.ts';
import { Alert } from '../../../../proto/gen/swarm/alerts.ts';
import type { VolumeClaim } from '../../../../proto/gen/swarm/objects.ts';
import {
  type Attempt,
  type Controller,
  type ControllerComponents,
  type Key,
  keysFor,
} from '../../../controller/controller.ts';
import { isConntrackFull } from '../../../model/nodes/nodes.ts';
import { serviceIdsOf } from '../../../model/tasks/tasks.ts';
import type { ReadTx, StoreChange } from '../../../store/types.ts';
import { isFiring, lastSequence, subjectOf } from '../outbox.ts';
import { targetCheckAt, targetKeysOf } from './backup-keys.ts';
import type { Candidate } from './candidate.ts';
import { HoldDown } from './hold-down.ts';
import { idleDataKeysOf } from './idle-data-keys.ts';
import { awaitsRecovery } from './recovery.ts';
import { expiryCheckMs, hostKey, routeKeysOf } from './route-keys.ts';
import { alertContext, allTargets, candidatesFor, type Target } from './targets.ts';
import { volumeCheckAt, volumeKeysOf, volumeOfSubject } from './volume-keys.ts';

export interface AlertEvaluatorComponents extends ControllerComponents {
  readonly random: Random;
  /** Multiplies the hold-down times. */
  readonly alertTimeScale?: number | undefined;
}

/** Starts and ends the alerts of each node, stack, service and host. It is idle while the swarm has no webhook. */
export class AlertEvaluator implements Controller {
  readonly name = 'alerts';
  readonly throttleMs = 1_000;
  readonly #components: AlertEvaluatorComponents;
  /** Both by object ID. */
  readonly #holdDowns = new Map<string, HoldDown>();
  readonly #firing = new Map<string, Alert[]>();
  /** Only this controller assigns sequence numbers. A failed write leaves a harmless gap. */
  #sequence = 0;

  constructor(components: AlertEvaluatorComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    this.#sequence = Math.max(this.#sequence, lastSequence(tx));
    this.#firing.clear();
    const firing = [...tx.all('alert')].filter(isFiring);
    for (const alert of firing) this.#index(alert, true);
    if (tx.count('webhook') > 0) return [...allTargets(tx), ...firing.map(subjectOf)].map(keyOf);
    this.#holdDowns.clear();
    return [];
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    if (change.kind === 'webhook' && change.type !== 'update') return this.initialKeys(tx);
    if (change.kind === 'alert')
      this.#index(change.object, change.type !== 'remove' && isFiring(change.object));
    return tx.count('webhook') > 0
      ? [
          ...affectedBy(change, tx),
          ...idleDataKeysOf(change, tx),
          ...routeKeysOf(change, tx),
          ...volumeKeysOf(change, tx),
          ...targetKeysOf(change, tx),
        ]
      : [];
  }

  async reconcile({ kind, id }: Key, { wakeIn, enqueue }: Attempt): Promise<void> {
    const { store, clock, alertTimeScale } = this.#components;
    if (store.view((tx) => tx.count('webhook') === 0)) return;
    if (kind === 'certificate') {
      wakeIn(store.view((tx) => expiryCheckMs(tx, id, clock.now())));
      enqueue(store.view((tx) => keysFor('service', tx.find('service', { routeHost: id }))));
    }
    if (kind === 'protection')
      wakeIn(store.view((tx) => volumeCheckAt(tx, volumeOfSubject(id), clock.now())) - clock.now());
    if (kind === 'backupTarget')
      wakeIn(store.view((tx) => targetCheckAt(tx, id, clock.now())) - clock.now());
    const firing = this.#firing.get(id) ?? [];
    const kinds = firing.map((alert) => alert.kind as AlertKind);
    const target = targetOf({ kind, id });
    const holdDown = this.#holdDowns.get(id) ?? new HoldDown(alertTimeScale);
    const { start, end, next } = store.view((tx) => {
      const context = alertContext(tx, clock.now());
      const isOpen = (each: AlertKind) => awaitsRecovery(context, each, id);
      return holdDown.observe(candidatesFor(context, target), kinds, isOpen, clock.monotonic());
    });
    if (next < Infinity) this.#holdDowns.set(id, holdDown);
    else this.#holdDowns.delete(id);
    wakeIn(next - clock.monotonic());
    if (start.length + end.length === 0) return;
    await store.update((tx) => {
      if (tx.count('webhook') === 0) return;
      const endedAt = new Date(clock.now());
      for (const alert of firing.filter((each) => end.includes(each.kind as AlertKind)))
        tx.update('alert', { ...alert, endedAt, endSequence: ++this.#sequence });
      for (const candidate of start) tx.create('alert', this.#newAlert(candidate));
    });
  }

  #index(alert: Alert, fires: boolean): void {
    const alerts = (this.#firing.get(alert.objectId) ?? []).filter(({ id }) => id !== alert.id);
    if (fires) alerts.push(alert);
    if (alerts.length > 0) this.#firing.set(alert.objectId, alerts);
    else this.#firing.delete(alert.objectId);
  }

  #newAlert({ kind, object, summary, advice }: Candidate): Alert {
    const { clock, random } = this.#components;
    return Alert.fromPartial({
      id: newId(random),
      kind,
      objectType: object.type,
      objectId: object.id,
      objectName: object.name,
      // A health check's output is a log, which webhooks and viewers do not get.
      summary: abbreviate(
        withoutHiddenValues(withoutCheckOutput(summary)),
        ALERT_LIMITS.summary.max,
      ),
      advice,
      startedAt: new Date(clock.now()),
      startSequence: ++this.#sequence,
    });
  }
}

function targetOf({ kind, id }: Key): Target {
  if (kind === 'backupTarget') return { type: 'target', id };
  if (kind === 'protection') return { type: 'volume', id };
  return { type: (kind === 'certificate' ? 'host' : kind) as Target['type'], id };
}

function keyOf({ type, id }: Target): Key {
  if (type === 'target') return { kind: 'backupTarget', id };
  if (type === 'volume') return { kind: 'protection', id };
  return type === 'host' ? hostKey(id) : { kind: type, id };
}

function affectedBy({ kind, object }: StoreChange, tx: ReadTx): Key[] {
  if (kind === 'node' && (isConntrackFull(object) || object.unreachablePeers?.ids.length)) {
    const ids = [...serviceIdsOf(tx.find('task', { nodeId: object.id }))].filter(Boolean);
    return [{ kind, id: object.id }, ...ids.map((id) => keyOf({ type: 'service', id }))];
  }
  if (kind === 'task') return object.serviceId ? [{ kind: 'service', id: object.serviceId }] : [];
  if (kind === 'service' || kind === 'node') return [{ kind, id: object.id }];
  if (kind === 'alert') return [keyOf(subjectOf(object))];
  if (kind === 'claim') return usersOf(tx, object);
  if (kind !== 'stack') return [];
  const stack = object.spec?.annotations?.name ?? '';
  return [{ kind, id: object.id }, ...keysFor('service', tx.find('service', { stack }))];
}

function usersOf(tx: ReadTx, { owners, formerOwners, stamp }: VolumeClaim): Key[] {
  const slots = [...owners, ...formerOwners, ...(stamp?.users ?? [])];
  const names = [...new Set(slots.map(({ service }) => service))];
  return names.flatMap((name) => keysFor('service', tx.find('service', { name })));
}

// The stored alerts as a queue of starts and ends, in which each webhook has its own position.
import type { AlertKind, AlertObject, AlertSubject } from '../../../common/api/health/alerts.ts';
import { ALERT_LIMITS } from '../../../common/limits/alerts.ts';
import { withoutHiddenValues } from '../../../common/workloads/hidden-values.ts';
import type { Alert, Webhook } from '../../../proto/gen/swarm/alerts.ts';
import type { ReadTx } from '../../store/types.ts';

/** The start or the end of an alert. */
export interface Transition {
  readonly sequence: number;
  readonly alert: Alert;
}

export function isFiring({ endSequence }: Alert): boolean {
  return endSequence === 0;
}

export function lastSequence(tx: ReadTx): number {
  let last = 0;
  for (const alert of tx.all('alert'))
    last = Math.max(last, alert.startSequence, alert.endSequence);
  for (const webhook of tx.all('webhook')) {
    last = Math.max(last, webhook.createdSequence, webhook.deliveredSequence);
  }
  return last;
}

/** Oldest first. */
export function undelivered(tx: ReadTx, webhook: Webhook): Transition[] {
  return [...tx.all('alert')]
    .filter((alert) => isFiring(alert) || awaitsEnd(webhook, alert))
    .flatMap((alert) =>
      [alert.startSequence, alert.endSequence].map((sequence) => ({ sequence, alert })),
    )
    .filter(({ sequence }) => sequence > webhook.deliveredSequence)
    .sort((a, b) => a.sequence - b.sequence);
}

/**
 * The alerts to remove: those whose end every webhook has, and the oldest beyond the backlog limit.
 * An alert stays while a webhook may have its start without its end.
 */
export function obsoleteAlerts(tx: ReadTx): Alert[] {
  const webhooks = [...tx.all('webhook')];
  if (webhooks.length === 0) return [...tx.all('alert')];
  const resolved = [...tx.all('alert')].filter((alert) => !isFiring(alert));
  const isOpen = (alert: Alert) =>
    webhooks.some((webhook) => {
      const sent = webhook.batch?.lastSequence ?? webhook.deliveredSequence;
      return awaitsEnd(webhook, alert) && alert.startSequence <= sent;
    });
  const overflow = resolved
    .filter((alert) => isAwaited(tx, alert) && !isOpen(alert))
    .sort((a, b) => b.endSequence - a.endSequence)
    .slice(ALERT_LIMITS.backlog.max);
  return [...resolved.filter((alert) => !isAwaited(tx, alert)), ...overflow];
}

/** Whether a webhook is still to be notified of the alert's end. */
export function isAwaited(tx: ReadTx, alert: Alert): boolean {
  return [...tx.all('webhook')].some((webhook) => awaitsEnd(webhook, alert));
}

function awaitsEnd({ createdSequence, deliveredSequence }: Webhook, alert: Alert): boolean {
  return alert.endSequence > Math.max(createdSequence, deliveredSequence);
}

/** The alert as it was at that transition. */
export function describeTransition({ sequence, alert }: Transition): AlertObject {
  const isEnd = sequence === alert.endSequence;
  return {
    id: alert.id,
    status: isEnd ? 'resolved' : 'firing',
    kind: alert.kind as AlertKind,
    object: subjectOf(alert),
    // An earlier release may have stored it.
    summary: withoutHiddenValues(alert.summary),
    advice: alert.advice,
    startedAt: alert.startedAt?.toISOString(),
    ...(isEnd && { endedAt: alert.endedAt?.toISOString() }),
  };
}

export function subjectOf({ objectType, objectId, objectName }: Alert): AlertSubject {
  return { type: objectType as AlertSubject['type'], id: objectId, name: objectName };
}

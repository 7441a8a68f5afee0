import type { AlertObject } from '../../../common/api/health/alerts.ts';
import { type Pacing, TimeSlices } from '../../../common/async/time-slices.ts';
import type { Store } from '../../store/types.ts';
import { alertContext, allTargets, candidatesFor } from './evaluation/targets.ts';
import { describeTransition, isFiring } from './outbox.ts';

/** The firing alerts, then the conditions that hold without one. Works on any manager. */
export async function activeAlerts(
  components: Pacing & Pick<Store, 'view'>,
): Promise<AlertObject[]> {
  const { view, clock } = components;
  const alerts = view((tx) => [...tx.all('alert')])
    .filter(isFiring)
    .sort((a, b) => a.startSequence - b.startSequence)
    .map((alert) => describeTransition({ sequence: alert.startSequence, alert }));
  const firing = new Set(alerts.map(({ kind, object }) => `${kind} ${object.id}`));
  const slices = new TimeSlices(components, 'alerts: list');
  for (const target of view(allTargets)) {
    const candidates = view((tx) => candidatesFor(alertContext(tx, clock.now()), target));
    for (const { kind, object, summary, advice, causes } of candidates) {
      if (causes.size === 0 || firing.has(`${kind} ${object.id}`)) continue;
      alerts.push({ status: 'detected', kind, object, summary, advice });
    }
    if (slices.isUsedUp) await slices.next();
  }
  return alerts;
}

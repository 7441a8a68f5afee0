// What a protection record says about its standby copy.

import {
  StandbyPromotion_Phase as Phase,
  type StandbyPromotion,
  type VolumeProtection,
} from '../../../proto/gen/swarm/protection.ts';

type Protection = VolumeProtection | undefined;

/** Covers an election, and a transfer that outlasts a short interval. */
const OVERDUE_MARGIN_MS = 60_000;

/** The age of the last complete copy's snapshot. Undefined without a copy. */
export function standbyAgeMs(protection: Protection, now: number): number | undefined {
  const takenAt = protection?.standby?.copy?.takenAt;
  return takenAt && Math.max(0, now - takenAt.getTime());
}

/** Infinity unless the volume has data and its group has a policy. */
export function standbyOverdueAt(protection: Protection): number {
  const { copy, wantedSince, everyMs } = protection?.standby ?? {};
  const since = copy?.takenAt ?? wantedSince;
  return since && everyMs ? since.getTime() + 2 * everyMs + OVERDUE_MARGIN_MS : Infinity;
}

export function isStandbyOverdue(protection: Protection, now: number): boolean {
  return now >= standbyOverdueAt(protection);
}

export function runningPromotion(protection: Protection): StandbyPromotion | undefined {
  const promotion = protection?.standby?.promotion;
  return promotion && promotion.phase < Phase.COMPLETED ? promotion : undefined;
}

import type { AlertKind, Problem } from '../../../../common/api/health/alerts.ts';
import { KINDS } from '../../../model/health/kinds.ts';
import type { Condition } from '../../findings/condition.ts';

/** A condition that becomes an alert if it lasts. */
export interface Candidate extends Problem {
  /**
   * The delay of each cause, in milliseconds. The alert starts when one cause has lasted that long,
   * so a rolling update, which takes down one slot after another, starts none. Without causes, it only
   * keeps a firing alert from ending.
   */
  readonly causes: ReadonlyMap<string, number>;
}

export type Found = Omit<Candidate, 'object' | 'advice'> & { readonly advice?: string };

export function after(ms: number): ReadonlyMap<string, number> {
  return new Map([['', ms]]);
}

/** The alerts that the kinds of `conditions` name. The first condition of each alert describes it. */
export function candidatesOf(conditions: readonly Omit<Condition, 'object'>[]): Found[] {
  const found = new Map<AlertKind, Found>();
  for (const {
    kind,
    severity,
    summary,
    alertSummary = summary,
    advice,
    isMuted,
    isUrgent,
  } of conditions) {
    const { alert } = KINDS[kind];
    if (!alert || isMuted || severity === 'info' || found.has(alert.kind)) continue;
    const causes = after(isUrgent ? 0 : alert.delayMs);
    found.set(alert.kind, {
      kind: alert.kind,
      summary: alertSummary,
      ...(advice && { advice }),
      causes,
    });
  }
  return [...found.values()];
}

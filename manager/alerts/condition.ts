import type { AlertKind, Problem } from '../../common/alerts.ts';

export interface Condition extends Problem {
  /**
   * The hold-down time of each cause, in milliseconds. The alert starts when one cause has lasted
   * that long, so a rolling update, which takes down one slot after another, starts none.
   */
  readonly causes: ReadonlyMap<string, number>;
  /** It can end without a change in the store. */
  readonly expires?: boolean;
}

/** Whether the object has a firing alert of a kind. Such an alert ends only on recovery. */
export type IsFiring = (kind: AlertKind) => boolean;
export type Found = Omit<Condition, 'object' | 'advice'> & { readonly advice?: string };

export const NOT_SERVING_MS = 30_000;
/** Covers an image pull, a health check's start period or a predecessor's grace period. */
export const SLOT_STARTING_MS = 10 * 60_000;

export function after(ms: number): ReadonlyMap<string, number> {
  return new Map([['', ms]]);
}

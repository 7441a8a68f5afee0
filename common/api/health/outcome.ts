/** `GET /outcome`: whether a change to some services is over. docs/reference/findings.md describes it. */
import type { Finding } from './findings.ts';

export interface OutcomeQuery {
  readonly stack?: string | undefined;
  /** Names or IDs, or `SERVICE.SLOT` for one slot. Without these and `stack`: all services. */
  readonly services?: readonly string[] | undefined;
  /** Only tasks of the current spec count, and its update must complete. */
  readonly release?: boolean | undefined;
  /** RFC 3339, or `now`. Failures and uptime before it do not count. */
  readonly since?: string | undefined;
  /** Replaces the time for which the managers want tasks to keep running. */
  readonly stableMs?: number | undefined;
}

export type OutcomeState = 'pending' | 'succeeded' | 'failed';

/** Stable: programs match on these. */
export type OutcomeReason =
  // Succeeded.
  | 'running'
  | 'completed'
  | 'idle'
  // Pending.
  | 'converging'
  | 'verifying'
  // Pending or failed.
  | 'not-serving'
  // Failed.
  | 'update-halted'
  | 'tasks-failing'
  | 'unplaced'
  | 'no-data'
  | 'blocked';

/** The part of a reason that follows from the slots alone. */
export type SlotProgress = Extract<OutcomeReason, 'converging' | 'running' | 'completed' | 'idle'>;

export interface Judgement {
  readonly state: OutcomeState;
  readonly reason: OutcomeReason;
  /** One line. */
  readonly message?: string | undefined;
  readonly cause?: Finding | undefined;
  /** The service may yet recover, so a client waits until the failure has lasted this long. */
  readonly graceMs?: number | undefined;
  /** While `verifying`: the time that is left. */
  readonly stableInMs?: number | undefined;
}

export interface ServiceOutcome extends Judgement {
  readonly id: string;
  readonly name: string;
  readonly isJob: boolean;
  /** The slots that run or have completed, out of `total`. */
  readonly done: number;
  readonly total: number;
  /** As in a `Diagnosis`: one answering task is enough. */
  readonly serving?: boolean | undefined;
  /** A task has crashed recently, even if its replacement runs. */
  readonly hasCrashed: boolean;
  /** The running tasks that do not answer. */
  readonly warnings: readonly Finding[];
  /** Why the last update is failing, was paused or was rolled back. */
  readonly update?: Finding | undefined;
  readonly cutRequests?: Finding | undefined;
}

export interface Outcome {
  readonly state: OutcomeState;
  /** That of the query, as a time. */
  readonly since?: string | undefined;
  /** Without those that do not exist. */
  readonly services: readonly ServiceOutcome[];
}

export function overallState(services: readonly Judgement[]): OutcomeState {
  const has = (wanted: OutcomeState) => services.some(({ state }) => state === wanted);
  if (has('failed')) return 'failed';
  return has('pending') ? 'pending' : 'succeeded';
}

/** The slots that `OutcomeQuery.services` selects, by service; undefined for all of them. */
export function selectedSlots(refs: readonly string[]): Map<string, number[] | undefined> {
  const selected = new Map<string, number[] | undefined>();
  for (const ref of refs) {
    const [, service = ref, slot] = /^(.+)\.(\d+)$/.exec(ref) ?? [];
    const isWhole = slot === undefined || refs.includes(service);
    selected.set(service, isWhole ? undefined : [...(selected.get(service) ?? []), Number(slot)]);
  }
  return selected;
}

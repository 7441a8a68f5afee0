// All that the oracle sees: what a user gets from `service inspect`, `service ps` and `stack ls`.

import type { Build, Image, Release } from './steps.ts';

export interface TaskView extends Build {
  readonly id: string;
  readonly slot: number;
  /** It has not ended, and is not told to. */
  readonly isWanted: boolean;
  readonly hasStarted: boolean;
  readonly serves: boolean;
  /** Its response check keeps it from clients. */
  readonly isHeld: boolean;
  readonly failedByResponses: boolean;
  /** The protocol in which entry nodes speak to it. */
  readonly protocol: string | undefined;
  /** What it answers them at `/`. */
  readonly answer: number | string;
}

export interface Snapshot {
  readonly now: number;
  readonly release: Release;
  /** 0 while the service is stopped or asleep. */
  readonly replicas: number;
  readonly continuesOnFailure: boolean;
  /** Docker's `UpdateStatus.State`. */
  readonly update:
    | 'unknown'
    | 'updating'
    | 'paused'
    | 'completed'
    | 'rollback_started'
    | 'rollback_paused'
    | 'rollback_completed';
  readonly stack: 'deploying' | 'deployed' | 'failed' | 'rolling_back' | 'rolled_back';
  /** Only for reports. */
  readonly message: string;
  readonly awaitsPromotion: boolean;
  readonly tasks: readonly TaskView[];
  readonly successor: { readonly image: Image; readonly hasRoute: boolean } | undefined;
}

export function isBusy({ update, stack }: Snapshot): boolean {
  return (
    ['updating', 'rollback_started'].includes(update) ||
    ['deploying', 'rolling_back'].includes(stack)
  );
}

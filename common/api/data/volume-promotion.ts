import type { VolumeMoveObject } from './volume-move.ts';

/** The response of the routes under `/volume-promotions`. */
export interface VolumePromotion {
  readonly Phase: 'planned' | 'checking' | 'promoting' | 'completed' | 'failed';
  readonly Volumes: readonly string[];
  readonly Slots: readonly string[];
  /** Absent if no node is known to have had the volume. */
  readonly From?: VolumeMoveObject['From'];
  readonly To: VolumeMoveObject['To'];
  /** Of the standby copy's snapshot. Later writes are lost. */
  readonly TakenAt: string;
  readonly AgeSeconds: number;
  /** In a plan: what happened to the volume, and what would keep its services from starting. */
  readonly Reason: string;
  readonly Warnings: readonly string[];
  /** In a plan: why the services may not work with this copy, although they start. */
  readonly DataWarnings?: readonly string[];
  /** In a plan: `From` is unreachable, and may still be running the volume's tasks. */
  readonly HomeIsDown?: boolean;
  /** The new names of volumes that were in the way on `To`. */
  readonly Kept: readonly string[];
  /** Why it failed, or is being retried. */
  readonly Error: string;
}

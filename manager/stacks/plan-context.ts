import type { ReadTx } from '../store/types.ts';

export interface PlanContext {
  readonly tx: ReadTx;
  readonly stack: string;
  readonly now: number;
  /** A rollback runs neither pre-start steps nor existing jobs. */
  readonly isRollback: boolean;
  readonly skipsResponseCheck?: boolean | undefined;
  /** All managers have feature level 3. */
  readonly hasVolumeRecords: boolean;
}

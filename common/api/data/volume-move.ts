export type VolumeMovePhase =
  | 'checking'
  | 'queued'
  | 'copying'
  | 'stopping'
  | 'syncing'
  | 'installing'
  | 'completed'
  | 'failed'
  | 'cancelled';

/** A move of local volumes between nodes, as `GET /volume-moves/{id}` returns it. */
export interface VolumeMoveObject {
  readonly ID: string;
  readonly CreatedAt: string;
  readonly UpdatedAt: string;
  readonly Volumes: readonly string[];
  readonly From: { readonly ID: string; readonly Name: string };
  readonly To: { readonly ID: string; readonly Name: string };
  readonly Phase: VolumeMovePhase;
  /** The slots that were stopped for the move, such as `db.1`. */
  readonly Slots: readonly string[];
  /** Of the current pass over one volume. The final pass has no number. */
  readonly Progress?: {
    readonly Pass?: number;
    readonly Volume: string;
    readonly Bytes: number;
    readonly TotalBytes: number;
    readonly Files: number;
    readonly TotalFiles: number;
  };
  readonly Error?: string;
  /** The target may still have a partial copy. */
  readonly NeedsCleanup: boolean;
}

export function hasMoveEnded({ Phase }: Pick<VolumeMoveObject, 'Phase'>): boolean {
  return Phase === 'completed' || Phase === 'failed' || Phase === 'cancelled';
}

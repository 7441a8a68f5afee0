import type { RecoveryPlan, RecoveryProgress } from '../../common/api/data/recovery.ts';
import type { BackupTargetSpec } from '../../proto/gen/swarm/backups.ts';
import type { NodeSpec_Availability } from '../../proto/gen/swarm/specs.ts';
import type { NodeAddresses } from './node-api.ts';

export interface RecoveryRequest extends NodeAddresses {
  readonly availability: NodeSpec_Availability;
  readonly target: BackupTargetSpec;
  /** Prefixes of IDs; empty for the only cluster, and for its latest backup. */
  readonly clusterId: string;
  readonly backupId: string;
  readonly isRehearsal: boolean;
  readonly keepsVolumes: boolean;
  readonly acceptsLoss: boolean;
  readonly minNodes: number;
  readonly signal: AbortSignal;
}

export interface Recovery {
  /** Changes nothing. */
  plan(): Promise<RecoveryPlan>;
  /** Resolves with the node's ID once it manages the new cluster, which then restores the volumes. */
  run(onProgress: (progress: RecoveryProgress) => void): Promise<string>;
}

export type OpenRecovery = (request: RecoveryRequest) => Promise<Recovery>;

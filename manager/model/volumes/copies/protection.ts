import { hasSnapshotOptions } from '../../../../common/data/backups/policy.ts';
import type {
  ProtectionSpec,
  SnapshotPolicy,
  VolumeProtection,
} from '../../../../proto/gen/swarm/protection.ts';
import type { WriteTx } from '../../../store/types.ts';
import { raiseRequiredLevel } from '../../nodes/cluster-level.ts';

export const PROTECTION_FEATURE_LEVEL = 3;

/** The policies in effect. */
export function policiesOf(protection: VolumeProtection | undefined): ProtectionSpec {
  const { assigned, declared } = protection ?? {};
  return {
    standby: assigned?.standby ?? declared?.standby,
    backup: assigned?.backup ?? declared?.backup,
    snapshot: snapshotInEffect(assigned?.snapshot, declared?.snapshot),
  };
}

function snapshotInEffect(
  assigned: SnapshotPolicy | undefined,
  declared: SnapshotPolicy | undefined,
): SnapshotPolicy | undefined {
  const options = hasSnapshotOptions(assigned) ? assigned : (declared ?? assigned);
  const mayShrink = assigned?.mayShrink || declared?.mayShrink;
  return options && mayShrink ? { ...options, mayShrink } : options;
}

export function nonEmptyPolicies({
  standby,
  backup,
  snapshot,
}: Partial<ProtectionSpec>): ProtectionSpec | undefined {
  return standby || backup || snapshot ? { standby, backup, snapshot } : undefined;
}

export function putProtection(tx: WriteTx, protection: VolumeProtection): void {
  raiseRequiredLevel(tx, PROTECTION_FEATURE_LEVEL);
  tx[tx.get('protection', protection.id) ? 'update' : 'create']('protection', protection);
}

/** A user has removed the volume, so a new one of that name starts without its policies and history. */
export function endPolicies(tx: WriteTx, volume: string): void {
  const protection = tx.get('protection', volume);
  if (protection)
    tx.update('protection', {
      ...protection,
      assigned: undefined,
      declared: undefined,
      backups: undefined,
      acceptedLoss: undefined,
    });
}

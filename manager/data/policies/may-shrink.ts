// `may-shrink` is assigned by itself, so that the snapshot options of a stack keep applying.

import { failedPrecondition } from '../../../common/base/errors.ts';
import { hasSnapshotOptions } from '../../../common/data/backups/policy.ts';
import { POLICY_LABELS } from '../../../common/data/backups/policy-labels.ts';
import {
  type ProtectionSpec,
  SnapshotPolicy,
  VolumeProtection,
} from '../../../proto/gen/swarm/protection.ts';
import { admitFeatures } from '../../admission/feature-gate.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { nonEmptyPolicies, putProtection } from '../../model/volumes/copies/protection.ts';
import type { WriteTx } from '../../store/types.ts';
import { declarationsFor } from './declared.ts';

export function setMayShrink(tx: WriteTx, volume: string): void {
  const before = tx.get('protection', volume);
  const snapshot = SnapshotPolicy.fromPartial({ ...before?.assigned?.snapshot, mayShrink: true });
  const after = {
    ...(before ?? VolumeProtection.fromPartial({ id: volume })),
    assigned: nonEmptyPolicies({ ...before?.assigned, snapshot }),
  };
  admitFeatures(tx, 'protection', { before, after });
  putProtection(tx, after);
}

/** Also ends a declaration that outlived its service. */
export function unsetMayShrink(tx: WriteTx, volume: string): void {
  const declaration = declarationsFor(tx, [volume]).find(
    ({ policies }) => policies.snapshot?.mayShrink,
  );
  if (declaration) {
    throw failedPrecondition(
      `service ${nameOf(declaration.service.spec)} declares that volume ${volume} may shrink`,
      `Remove may_shrink from its x-snapshot, or the label ${POLICY_LABELS.mayShrink} from its mount.`,
    );
  }
  const stored = tx.get('protection', volume);
  if (!stored) return;
  putProtection(tx, {
    ...stored,
    assigned: withoutMayShrink(stored.assigned),
    declared: withoutMayShrink(stored.declared),
  });
}

function withoutMayShrink(policies: ProtectionSpec | undefined): ProtectionSpec | undefined {
  const snapshot = policies?.snapshot && { ...policies.snapshot, mayShrink: undefined };
  return nonEmptyPolicies({
    ...policies,
    snapshot: hasSnapshotOptions(snapshot) ? snapshot : undefined,
  });
}

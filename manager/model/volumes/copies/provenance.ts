// Which backups stand for a restored or adopted copy until it has its own. See docs/internals/backups.md#cluster-backups.

import { levelOf } from '../../../../common/cluster/feature-level.ts';
import { LINEAGE_FEATURE_LEVEL } from '../../../../common/data/lineage.ts';
import { RECOVERY_LIMITS } from '../../../../common/limits/recovery.ts';
import type { Provenance, VolumeClaim } from '../../../../proto/gen/swarm/objects.ts';
import type { ReadTx, WriteTx } from '../../../store/types.ts';
import { updateClaim } from '../claims.ts';
import { generationsOf, stampOf } from '../copy-state.ts';
import { storesLineage } from './lineage.ts';

/** The latest among the records of the copy's data. */
export function provenanceOf(tx: ReadTx, claim: VolumeClaim): Provenance | undefined {
  return [claim, ...generationsOf(tx, claim)]
    .flatMap(({ provenance }) => provenance ?? [])
    .filter(({ dataId }) => !dataId || dataId === stampOf(claim)?.id)
    .sort((a, b) => b.generation - a.generation)[0];
}

/** Its own ID, and then those that it had or replaced. */
export function dataIdsOf(tx: ReadTx, claim: VolumeClaim): string[] {
  return [stampOf(claim)?.id ?? '', ...(provenanceOf(tx, claim)?.dataIds ?? [])].filter(Boolean);
}

/** The copy has just been given other data, or another ID. */
export function recordProvenance(
  tx: WriteTx,
  id: string,
  { backupId = '', dataIds }: { readonly backupId?: string; readonly dataIds: readonly string[] },
): void {
  const claim = tx.get('claim', id);
  // The later backups of an older node have no ID, and could not be told from the earlier ones.
  const level = levelOf(tx.get('node', claim?.nodeId ?? '')?.description) ?? 0;
  if (!claim || level < LINEAGE_FEATURE_LEVEL || !storesLineage(tx)) return;
  const { id: dataId = '', generation = 0 } = stampOf(claim) ?? {};
  const former = [...new Set(dataIds)].slice(0, RECOVERY_LIMITS.formerDataIds.max);
  updateClaim(tx, id, { provenance: { dataId, generation, backupId, dataIds: former } });
}

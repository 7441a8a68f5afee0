import { abbreviate } from '../../common/base/abbreviate.ts';
import { AUDIT_LIMITS } from '../../common/limits/audit.ts';
import type { RequestOrigin } from '../../proto/gen/swarm/origin.ts';
import { supportsLevel } from '../model/nodes/cluster-level.ts';
import type { WriteTx } from '../store/types.ts';

/** An older manager drops the records harmlessly, so they do not raise the required level. */
const AUDIT_FEATURE_LEVEL = 3;

/** What only the leader knows about a change. */
interface Amendment {
  readonly detail: string;
  readonly isPartial?: boolean;
}

/** Commits the request's audit record with `tx`. `writeOnce` calls this; other writes must. */
export function auditChange(
  { origin }: { readonly origin?: RequestOrigin | undefined },
  tx: WriteTx,
  amendment?: Amendment,
): void {
  const record = origin?.audit;
  if (!record || !supportsLevel(tx, AUDIT_FEATURE_LEVEL)) return;
  if (!amendment) {
    tx.audit(record);
    return;
  }
  const details = [record.detail, amendment.detail].filter(Boolean).join(', ');
  const detail = abbreviate(details, AUDIT_LIMITS.field.max);
  tx.audit({ ...record, detail, isPartial: amendment.isPartial ?? false });
}

// Converts audit records to and from their form in the Raft store.
import type { AuditEvent, AuditRecord } from '../../common/api/access/audit.ts';
import type { ChangeRecord } from '../../proto/gen/swarm/audit.ts';
import { boundedField } from './field.ts';

/** Assigned when a request is first sent to the leader. */
export type ChangeStamp = Pick<ChangeRecord, 'id' | 'time' | 'node' | 'sequence'>;

export function toChangeRecord(stamp: ChangeStamp, event: AuditEvent): ChangeRecord {
  return {
    id: stamp.id,
    time: stamp.time,
    node: stamp.node,
    sequence: stamp.sequence,
    user: boundedField(event.User),
    role: event.Role ?? '',
    via: event.Via,
    from: boundedField(event.From),
    action: event.Action,
    object: boundedField(event.Object),
    stack: boundedField(event.Stack),
    detail: boundedField(event.Detail),
    isPartial: false,
  };
}

export function fromChangeRecord(record: ChangeRecord): AuditRecord {
  return {
    Time: record.time,
    Node: record.node,
    Sequence: record.sequence,
    ID: record.id,
    User: record.user,
    Role: record.role as AuditRecord['Role'],
    Via: record.via as AuditRecord['Via'],
    From: record.from || undefined,
    Action: record.action,
    Object: record.object || undefined,
    Stack: record.stack || undefined,
    // The leader's additions are not escaped yet.
    Detail: boundedField(record.detail) || undefined,
    Outcome: record.isPartial ? 'unknown' : 'ok',
  };
}

// The quorum alert cannot be in the store, so the manager that raises it keeps it in a file.
import type { AlertObject } from '../../../../common/api/health/alerts.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import {
  listOf,
  object,
  oneOf,
  optional,
  string,
} from '../../../../common/system/storage/shape.ts';
import { StoredFormat } from '../../../../common/system/storage/stored-format.ts';

export interface PendingNotification {
  readonly id: string;
  readonly webhookId: string;
  readonly alert: AlertObject;
}

export interface QuorumState {
  readonly firing?: AlertObject | undefined;
  /** Oldest first. */
  readonly outbox: readonly PendingNotification[];
}

const alert = object<AlertObject>({
  id: string,
  status: oneOf('firing', 'resolved'),
  kind: oneOf('quorum-lost', 'store-unwritable'),
  object: object<AlertObject['object']>({ type: oneOf('node'), id: string, name: string }),
  summary: string,
  advice: string,
});

export const QUORUM_FORMAT = new StoredFormat<QuorumState>({
  shape: object<QuorumState>({
    firing: optional(alert),
    outbox: listOf(object<PendingNotification>({ id: string, webhookId: string, alert })),
  }),
});

export function parseQuorumState(text: string, path: string): QuorumState {
  const damaged = (what: string) => new SwarmError('SWM_DAMAGED', `${path} is damaged: ${what}`);
  return QUORUM_FORMAT.load(() => JSON.parse(text), { name: path, damaged });
}

// The audit log, as `GET /audit` returns it.
import type { Caller, Role } from './roles.ts';

/**
 * `refused`: authentication or authorization failed. `failed`: any other error. `unknown`: the request
 * was interrupted, and may have taken effect.
 */
export const AUDIT_OUTCOMES = ['ok', 'refused', 'failed', 'unknown'] as const;
export type AuditOutcome = (typeof AUDIT_OUTCOMES)[number];

/** The keys of `?filters=`. */
export const AUDIT_FILTERS = ['action', 'node', 'object', 'outcome', 'stack', 'user'] as const;

/** What happened. No field may hold secret data, environment values, tokens or credentials. */
export interface AuditEvent {
  /** The caller's name. Empty if authentication failed. */
  readonly User: string;
  readonly Role?: Role | undefined;
  readonly Via: Caller['Via'];
  /** The client's IP address, or `uid=1000` on a Unix socket. */
  readonly From?: string | undefined;
  /** `KIND.VERB`: `service.update`, `container.exec`, `user.login`. */
  readonly Action: string;
  /** The object's name, or the reference that the caller gave. */
  readonly Object?: string | undefined;
  readonly Stack?: string | undefined;
  /** What changed, in a few words: `scale 2 → 5`, an exec's command. */
  readonly Detail?: string | undefined;
  readonly Outcome: AuditOutcome;
  /** An error code, such as `SWM_NOT_FOUND`. Never a message, which may quote the request. */
  readonly Error?: string | undefined;
}

export interface AuditRecord extends AuditEvent {
  /** RFC 3339 with milliseconds, by the node's clock. */
  readonly Time: string;
  /** The hostname of the node that received the request. */
  readonly Node: string;
  /** Increases with each record of that node. */
  readonly Sequence: number;
  /** Of a request that was sent to the leader. Its copies in the store and in a file share it. */
  readonly ID?: string | undefined;
}

/**
 * The response of `GET /audit?since=&until=&filters=&limit=`. With `follow=1` it is a stream of such
 * pages, one per line, the later ones with only the new records.
 */
export interface AuditPage {
  /** The newest `limit` matching records, oldest first. */
  readonly Records: readonly AuditRecord[];
  /** Whether older records match too. Set `until` to the first record's time to get them. */
  readonly Truncated: boolean;
  /** Nodes whose records are missing or incomplete. */
  readonly Warnings: readonly { readonly Node: string; readonly Message: string }[];
}

/** For events outside the API's routes, such as logins and failed authentications. */
export interface AuditRecorder {
  /** Never throws and never waits. Truncates long fields, and rate-limits refusals. */
  record(event: AuditEvent): void;
}

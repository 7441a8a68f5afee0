// The types of `/alerts` and `/webhooks`, and of the requests that webhooks receive.

/** Stable: receivers match on these. docs/reference/alert-kinds.md describes each. */
export type AlertKind =
  | 'not-serving'
  | 'route-errors'
  | 'crash-loop'
  | 'below-replicas'
  | 'update-failed'
  | 'deploy-failed'
  | 'canary-failed'
  | 'autoscale-at-max'
  | 'autoscale-blocked'
  | 'job-failed'
  | 'job-blocked'
  | 'data-left-behind'
  | 'data-unavailable'
  | 'standby-overdue'
  | 'standby-failed'
  | 'standby-promotable'
  | 'volume-emptied'
  | 'volume-diverged'
  | 'backup-failed'
  | 'backup-missed'
  | 'backup-prune-failed'
  | 'backup-target-missing'
  | 'backup-verify-failed'
  | 'restore-failed'
  | 'certificate-failed'
  | 'certificate-expiring'
  | 'entry-node-failed'
  | 'quorum-lost'
  | 'store-unwritable'
  | 'node-down'
  | 'mtu-black-hole'
  | 'disk-unwritable'
  | 'disk-nearly-full';

export interface AlertSubject {
  readonly type: 'service' | 'stack' | 'node' | 'host' | 'volume' | 'target';
  readonly id: string;
  readonly name: string;
}

/** A problem of one object. */
export interface Problem {
  readonly kind: AlertKind;
  readonly object: AlertSubject;
  readonly summary: string;
  readonly advice: string;
}

export interface AlertObject extends Problem {
  /** `detected`: within its hold-down time, or the swarm has no webhook. It has no ID yet. */
  readonly status: 'detected' | 'firing' | 'resolved';
  /** The same at the start and at the end of an alert. */
  readonly id?: string;
  readonly startedAt?: string | undefined;
  readonly endedAt?: string | undefined;
}

export const WEBHOOK_FORMATS = [
  'generic',
  'slack',
  'mattermost',
  'discord',
  'google-chat',
  'teams',
] as const;
export type WebhookFormat = (typeof WEBHOOK_FORMATS)[number];

/** The body of a request to a generic webhook. */
export interface Notification {
  /** The same in every attempt to deliver this notification. */
  readonly id: string;
  readonly type: 'alerts' | 'test';
  readonly cluster: string;
  /** For Slack and compatible receivers. */
  readonly text: string;
  /** Oldest first. */
  readonly alerts: readonly AlertObject[];
}

export interface WebhookCreateRequest {
  readonly Name: string;
  readonly URL: string;
  readonly Secret?: string;
  /** One of `WEBHOOK_FORMATS`; guessed from the URL by default. */
  readonly Format?: string;
}

export interface WebhookObject {
  readonly ID: string;
  readonly Name: string;
  /** Scheme, host and port. The rest of the URL is never returned. */
  readonly Origin: string;
  readonly Signed: boolean;
  /** Starts and ends of alerts that are not delivered yet. */
  readonly Pending: number;
  /** Those that the receiver rejected permanently. Absent before 0.3.0, like `Format`. */
  readonly Dropped?: number;
  readonly Format?: WebhookFormat;
  readonly LastAttempt?: {
    readonly At: string;
    /** Empty after a success. */
    readonly Error: string;
    readonly Failures: number;
  };
}

export interface WebhookTestResult {
  /** Empty after a success. */
  readonly Error: string;
}

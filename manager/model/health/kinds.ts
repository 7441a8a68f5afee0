// What each kind of condition means: who is to blame, and the alert that it becomes if it lasts.

import type { AlertKind } from '../../../common/api/health/alerts.ts';
import type { Culprit, FindingAction, FindingKind } from '../../../common/api/health/findings.ts';

export interface KindRule {
  /** A condition about a task names that task's culprit instead. */
  readonly culprit: Culprit;
  /** Those of a slot have none: they become `not-serving`, `crash-loop` or `below-replicas`. */
  readonly alert?: { readonly kind: AlertKind; readonly delayMs: number };
  readonly actions?: readonly FindingAction[];
  /** Evidence is missing, so the verdict is "unknown". */
  readonly isUnknown?: boolean;
  /** Nothing is meant to run. */
  readonly isIdle?: boolean;
  /** It ends by itself, so the verdict is "changing". */
  readonly isTransient?: boolean;
}

const application = { culprit: 'application' } as const;
const spec = { culprit: 'spec' } as const;
const platform = { culprit: 'platform' } as const;

function alert(kind: AlertKind, seconds: number): Pick<KindRule, 'alert'> {
  return { alert: { kind, delayMs: seconds * 1_000 } };
}

/** A delay of 30 s outlasts a daemon's restart and a few retries. */
export const KINDS: Readonly<Record<FindingKind, KindRule>> = {
  unschedulable: { ...spec, actions: ['rollback', 'scale'] },
  unallocated: spec,
  'no-eligible-node': spec,
  'over-limit': spec,
  'no-replicas': { ...spec, isIdle: true, actions: ['scale'] },
  stopped: { ...spec, isIdle: true },

  starting: { ...platform, isTransient: true },
  'slow-start': application,
  'awaiting-port': { ...application, isTransient: true, actions: ['rollback'] },
  'awaiting-dependency': { ...platform, isTransient: true },
  'awaiting-container': { ...platform, isTransient: true },
  'task-state-unknown': { ...platform, isUnknown: true },
  'health-unknown': { ...platform, isUnknown: true },

  'not-listening': { ...application, actions: ['rollback'] },
  'partly-listening': application,
  'port-closed': { ...application, actions: ['restart'] },
  'task-paused': { ...spec, actions: ['restart'] },

  'listen-timeout': { ...application, actions: ['rollback'] },
  'bad-responses': { ...application, actions: ['rollback'] },
  'task-failed': { ...application, actions: ['rollback'] },
  'crash-loop': { ...application, actions: ['rollback'] },
  'task-rejected': { ...spec, actions: ['rollback'] },
  'oom-killed': { ...application, actions: ['rollback'] },
  unhealthy: { ...application, actions: ['rollback'] },
  'restarts-exhausted': { ...application, actions: ['rollback', 'restart'] },
  'job-failed': { ...application, ...alert('job-failed', 0), actions: ['run'] },
  'task-stopped': { ...spec, isIdle: true, actions: ['restart'] },
  'task-lost': platform,
  'requests-cut': spec,

  'volume-unavailable': { ...platform, ...alert('data-unavailable', 30) },
  'volume-held': platform,
  'volume-moving': { ...platform, isTransient: true },
  'volume-move-failed': platform,
  // Both nodes report after a move or a recovery.
  'data-left-behind': { ...platform, ...alert('data-left-behind', 10) },
  'seed-conflict': application,

  'standby-overdue': { ...platform, ...alert('standby-overdue', 30) },
  'standby-failed': { ...platform, ...alert('standby-failed', 30) },
  'standby-no-node': { ...spec, ...alert('standby-failed', 30) },
  'standby-promotable': { ...platform, ...alert('standby-promotable', 30) },
  'standby-promoting': { ...platform, isTransient: true },
  'volume-emptied': { ...application, ...alert('volume-emptied', 0) },
  'volume-diverged': { ...platform, ...alert('volume-diverged', 30) },
  'volume-kept': platform,

  'backup-kept': platform,
  'backup-failed': { ...platform, ...alert('backup-failed', 0) },
  'backup-missed': { ...platform, ...alert('backup-missed', 0) },
  'backup-prune-failed': { ...platform, ...alert('backup-prune-failed', 0) },
  // A deploy may precede its target.
  'backup-target-missing': { ...spec, ...alert('backup-target-missing', 60) },
  'backup-verify-failed': { ...platform, ...alert('backup-verify-failed', 0) },
  'restore-failed': { ...platform, ...alert('restore-failed', 30) },

  'cron-clock-ahead': { ...platform, ...alert('job-blocked', 120) },
  'cron-unreadable': { ...platform, ...alert('job-blocked', 120) },
  'cron-legacy-schedule': spec,
  'cron-run-failed': { ...application, ...alert('job-failed', 0), actions: ['run'] },
  'cron-run-skipped': { ...spec, actions: ['run'] },
  'cron-suspended': { ...spec, isIdle: true },

  updating: { ...spec, isTransient: true },
  'release-failing': application,
  'update-paused': { ...application, ...alert('update-failed', 0), actions: ['rollback'] },
  'update-rolled-back': { ...application, ...alert('update-failed', 0) },
  'deploy-failed': { ...application, ...alert('deploy-failed', 0) },

  'canary-running': { ...spec, isTransient: true },
  'canary-awaiting-promotion': { ...spec, isTransient: true, actions: ['promote', 'rollback'] },
  'canary-failed': { ...application, ...alert('canary-failed', 0) },

  // Outlasts a burst of load.
  'autoscale-at-max': { ...spec, ...alert('autoscale-at-max', 120), actions: ['scale'] },
  'autoscale-blocked': { ...spec, ...alert('autoscale-blocked', 60) },
  'autoscale-frozen': spec,
  sleeping: { ...spec, isIdle: true },

  'node-down': { ...platform, ...alert('node-down', 30) },
  'node-disconnected': { ...platform, isUnknown: true },
  'node-cloned': platform,
  'node-draining': { ...spec, isTransient: true },
  'drain-blocked': spec,
  'node-drained': { ...spec, isIdle: true },
  'node-paused': { ...spec, isIdle: true },
  'node-full': spec,
  'disk-nearly-full': { ...platform, ...alert('disk-nearly-full', 60) },
  'disk-unwritable': { ...platform, ...alert('disk-unwritable', 10) },
  'conntrack-full': platform,
  'overlay-unreachable': platform,
  'mtu-black-hole': { ...platform, ...alert('mtu-black-hole', 30) },
  'ingress-full': spec,
  'certificate-invalid': platform,
  'root-ca-invalid': platform,

  'dns-no-record': spec,
  'dns-lookup-failed': platform,
  'dns-wrong-node': spec,
  'dns-stale-record': spec,
  'entry-node-failed': { ...platform, ...alert('entry-node-failed', 30) },
  'no-entry-node': platform,
  'certificate-pending': { ...platform, isTransient: true },
  // Outlasts a brief outage of the CA.
  'certificate-failed': { ...platform, ...alert('certificate-failed', 120) },
  'certificate-chain': spec,
  'certificate-expiring': { ...platform, ...alert('certificate-expiring', 0) },
  'certificate-expired': { ...platform, ...alert('certificate-expiring', 0) },
  'no-route': spec,
  'redirect-loop': spec,
  'route-errors': { ...application, ...alert('route-errors', 120) },
  'route-probe-failed': application,
  'route-not-loaded': spec,
  'route-not-ready': { ...application, isTransient: true },

  'owner-undecided': spec,

  'manager-unreachable': platform,
  'writes-refused': platform,
  // No delay: a manager whose Raft has stopped may restart within seconds, and fail again.
  'store-unwritable': { ...platform, ...alert('store-unwritable', 0), isUnknown: true },
  'quorum-lost': { ...platform, ...alert('quorum-lost', 30), isUnknown: true },
};

/** How long a condition must be gone before its alert ends. */
export const CLEAR_MS: Readonly<Record<AlertKind, number>> = {
  'not-serving': 30_000,
  'route-errors': 60_000,
  'crash-loop': 60_000,
  'below-replicas': 60_000,
  'update-failed': 0,
  'deploy-failed': 0,
  'canary-failed': 0,
  'autoscale-at-max': 60_000,
  'autoscale-blocked': 60_000,
  'job-failed': 0,
  'job-blocked': 0,
  'data-left-behind': 0,
  'data-unavailable': 30_000,
  'standby-overdue': 0,
  'standby-failed': 30_000,
  'standby-promotable': 30_000,
  'volume-emptied': 30_000,
  'volume-diverged': 30_000,
  'backup-failed': 0,
  'backup-missed': 0,
  'backup-prune-failed': 0,
  'backup-target-missing': 0,
  'backup-verify-failed': 0,
  'restore-failed': 0,
  'certificate-failed': 0,
  'certificate-expiring': 0,
  'entry-node-failed': 30_000,
  'quorum-lost': 0,
  'node-down': 30_000,
  'disk-nearly-full': 60_000,
  'disk-unwritable': 30_000,
  'store-unwritable': 30_000,
  'mtu-black-hole': 60_000,
};

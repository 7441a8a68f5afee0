/** The response of `GET /findings`: what is wrong in a swarm, since when, and what to do. */

import { capitalize } from '../../base/text.ts';
import type { ServiceReleases } from '../workloads/releases.ts';
import type { Advice } from './remedies.ts';

/** Stable: programs match on these. docs/reference/findings.md describes each. */
export type FindingKind =
  // Tasks that cannot run.
  | 'unschedulable'
  | 'unallocated'
  | 'no-eligible-node'
  | 'over-limit'
  | 'no-replicas'
  | 'stopped'
  // Tasks that are not running yet, or may not be.
  | 'starting'
  | 'slow-start'
  | 'awaiting-port'
  | 'awaiting-dependency'
  | 'awaiting-container'
  | 'task-state-unknown'
  | 'health-unknown'
  // Tasks that run, and do not answer.
  | 'not-listening'
  | 'partly-listening'
  | 'port-closed'
  | 'task-paused'
  // Tasks that ended.
  | 'listen-timeout'
  | 'bad-responses'
  | 'task-failed'
  | 'crash-loop'
  | 'task-rejected'
  | 'oom-killed'
  | 'unhealthy'
  | 'restarts-exhausted'
  | 'job-failed'
  | 'task-stopped'
  | 'task-lost'
  | 'requests-cut'
  // Local volumes.
  | 'volume-unavailable'
  | 'volume-held'
  | 'volume-moving'
  | 'volume-move-failed'
  | 'data-left-behind'
  | 'seed-conflict'
  // Standby copies.
  | 'standby-overdue'
  | 'standby-failed'
  | 'standby-no-node'
  | 'standby-promotable'
  | 'volume-emptied'
  | 'volume-diverged'
  | 'volume-kept'
  | 'backup-kept'
  | 'standby-promoting'
  // Backups.
  | 'backup-failed'
  | 'backup-missed'
  | 'backup-prune-failed'
  | 'backup-target-missing'
  | 'backup-verify-failed'
  | 'restore-failed'
  // Cron jobs.
  | 'certificate-invalid'
  | 'root-ca-invalid'
  | 'cron-clock-ahead'
  | 'cron-legacy-schedule'
  | 'cron-run-failed'
  | 'cron-run-skipped'
  | 'cron-unreadable'
  | 'cron-suspended'
  // Updates.
  | 'updating'
  | 'release-failing'
  | 'update-paused'
  | 'update-rolled-back'
  | 'deploy-failed'
  // Canaries.
  | 'canary-running'
  | 'canary-awaiting-promotion'
  | 'canary-failed'
  // Autoscaling.
  | 'autoscale-at-max'
  | 'autoscale-blocked'
  | 'autoscale-frozen'
  | 'sleeping'
  // Nodes.
  | 'node-down'
  | 'node-disconnected'
  | 'node-cloned'
  | 'node-draining'
  | 'drain-blocked'
  | 'node-drained'
  | 'node-paused'
  | 'node-full'
  | 'disk-nearly-full'
  | 'disk-unwritable'
  | 'conntrack-full'
  | 'overlay-unreachable'
  | 'mtu-black-hole'
  | 'ingress-full'
  // Routes.
  | 'dns-no-record'
  | 'dns-lookup-failed'
  | 'dns-wrong-node'
  | 'dns-stale-record'
  | 'entry-node-failed'
  | 'no-entry-node'
  | 'certificate-pending'
  | 'certificate-failed'
  | 'certificate-chain'
  | 'certificate-expiring'
  | 'certificate-expired'
  | 'no-route'
  | 'redirect-loop'
  | 'route-errors'
  | 'route-probe-failed'
  | 'route-not-loaded'
  | 'route-not-ready'
  // Ownership.
  | 'owner-undecided'
  // Managers.
  | 'manager-unreachable'
  | 'writes-refused'
  | 'store-unwritable'
  | 'quorum-lost';

/** The kinds that keep a task from starting. */
export const START_BLOCKERS: readonly FindingKind[] = [
  'unschedulable',
  'unallocated',
  'slow-start',
  'awaiting-container',
  'task-rejected',
  'volume-unavailable',
  'volume-held',
];

/** The kinds that keep a running task from answering on a port. */
export const SERVING_FAULTS: readonly FindingKind[] = [
  'not-listening',
  'partly-listening',
  'port-closed',
  'task-paused',
  'overlay-unreachable',
  'conntrack-full',
];

/** The kinds that say that a task's process has failed. */
export const CRASHES: readonly FindingKind[] = [
  'task-failed',
  'crash-loop',
  'oom-killed',
  'unhealthy',
];

/** The kinds that say what is wrong with the last update. */
export const UPDATE_FAULTS: readonly FindingKind[] = [
  'release-failing',
  'update-paused',
  'update-rolled-back',
];

/** Most severe first. An error does not end by itself; a warning may; info is intended or transient. */
export const SEVERITIES = ['error', 'warning', 'info'] as const;
export type Severity = (typeof SEVERITIES)[number];

/** Where the remedy lies. */
export type Culprit = 'application' | 'spec' | 'platform';

/** An operation on a service that needs no edit of its spec. */
export type FindingAction = 'rollback' | 'restart' | 'scale' | 'promote' | 'run';

/** docs/reference/findings.md defines each. */
export type Verdict = 'healthy' | 'idle' | 'changing' | 'degraded' | 'unknown' | 'failing';

/** The types of objects that can be diagnosed. */
export const OBJECT_TYPES = ['service', 'node', 'task', 'stack', 'host'] as const;
export type ObjectType = (typeof OBJECT_TYPES)[number];

export interface ObjectRef {
  readonly type: ObjectType | 'swarm';
  readonly id: string;
  readonly name: string;
}

/** The task that a finding quotes: of several with the same problem, the most recent. */
export interface TaskEvidence {
  readonly id: string;
  /** `web.2`, or `agent.HOSTNAME` for a global service. */
  readonly name: string;
  /** The hostname; absent until the task is scheduled. */
  readonly node?: string;
  readonly error?: string;
  /** The sidecar that the error is about. */
  readonly sidecar?: string;
  readonly exitCode?: number;
  /** Absent if no container was created, and so there are no logs. */
  readonly containerId?: string;
}

export interface Finding extends Advice {
  readonly kind: FindingKind;
  readonly severity: Severity;
  readonly object: ObjectRef;
  /** `Diagnosis.serving` of the service: it tells an outage from a problem that clients do not see. */
  readonly serving?: boolean;
  /** Absent before 0.4.0. */
  readonly culprit?: Culprit;
  /** Those that may help, which the dashboard offers as buttons. Absent before 0.5.0. */
  readonly actions?: readonly FindingAction[];
  /** For a task's problem: how long it may last before commands stop waiting, and an outage alerts. */
  readonly graceMs?: number;
  /** Equal for the findings of one response that share a cause. */
  readonly cause?: number;
  /** An earlier finding with this cause states the same for another object. */
  readonly isRepeat?: boolean;
  /** RFC 3339; absent if the store does not record it. */
  readonly since?: string | undefined;
  /** One line. */
  readonly summary: string;
  /** One line each. */
  readonly details: readonly string[];
  readonly task?: TaskEvidence | undefined;
  /** The last lines of `task`, if requested. */
  readonly logs?: readonly string[];
  /** Why the requested lines are missing. */
  readonly logsError?: string;
}

/** `graceMs` of most errors. Daemons before 0.4.0 state none. */
export const ERROR_GRACE_MS = 30_000;

/** Whether it makes `swarmctl why` exit with 1. */
export function isFailure({ severity, serving }: Finding): boolean {
  return severity === 'error' || (severity === 'warning' && serving === false);
}

/** The checks of a host, in the order in which a request depends on them. */
export const CHECK_NAMES = ['dns', 'listeners', 'certificate', 'route', 'tasks'] as const;

export interface Check {
  readonly name: (typeof CHECK_NAMES)[number];
  readonly state: 'ok' | 'skipped' | 'pending' | 'warning' | 'error';
  /** One line. */
  readonly summary: string;
}

export function checkLabel(name: Check['name']): string {
  return name === 'dns' ? 'DNS' : capitalize(name);
}

export interface PartVerdict {
  readonly object: ObjectRef;
  readonly verdict: Verdict;
}

export interface Diagnosis {
  readonly object: ObjectRef;
  /** The object's state in a few words: `2/3 tasks running`. */
  readonly status: string;
  /** Whether a service or host answers. Absent for other objects, if nothing is meant to run, and if it is unknown. */
  readonly serving?: boolean;
  /** Absent before 0.4.0, like `parts` and `stableAfterMs`. */
  readonly verdict?: Verdict;
  /** For the swarm or a stack: its nodes, stacks and services that are not healthy. */
  readonly parts?: readonly PartVerdict[];
  /** For a service or task: how long it must keep running before a command reports success. */
  readonly stableAfterMs?: number;
  /** Only for a service. */
  readonly releases?: ServiceReleases;
  /** Only for a host. */
  readonly checks?: readonly Check[];
  /** Most severe first. Empty for a healthy object. */
  readonly findings: readonly Finding[];
  /** The number of findings beyond the limit of one response. */
  readonly omitted: number;
}

// Where each service of a rollout stands. It is derived from the store alone, so a new leader and the
// API of any manager come to the same result.

import type { StackServiceStatus } from '../../common/api/stacks/stack.ts';
import { routeName } from '../../common/edge/routes/route.ts';
import type { Service, Task } from '../../proto/gen/swarm/objects.ts';
import {
  StackEntry_Action as Action,
  StackDependency_Condition as Condition,
  type Stack,
  type StackDependency,
  type StackEntry,
  Stack_State as State,
} from '../../proto/gen/swarm/stacks.ts';
import { TaskReason } from '../../proto/gen/swarm/types.ts';
import { preStartRun } from '../admission/stack/pre-start.ts';
import { findByName } from '../admission/stack/specs.ts';
import { type Health, healthOf } from '../model/health/convergence.ts';
import { isDown } from '../model/nodes/nodes.ts';
import { isRejected, openCandidate, rolloutOf } from '../model/releases/facts.ts';
import { isAnswered } from '../model/routes/handovers.ts';
import { claimOf, routesOf } from '../model/routes/hosts.ts';
import { isJob, replicasOf } from '../model/specs/modes.ts';
import { nameOf } from '../model/specs/specs.ts';
import { serviceOf } from '../model/specs/stack-content.ts';
import { reasonOf } from '../model/tasks/reason.ts';
import { hasEnded, isRunnable, mayBeRunning } from '../model/tasks/tasks.ts';
import type { ReadTx } from '../store/types.ts';
import {
  describeWritten,
  type OutgoingWriters,
  sharesData,
  wantedData,
  writtenData,
} from './data/writers.ts';

/** A write of a rollout. */
export type Step =
  | { readonly type: 'pre-start'; readonly index: number }
  | { readonly type: 'remove-replaced' }
  | { readonly type: 'write' };

export interface Progress extends Omit<Health, 'state'> {
  readonly state: StackServiceStatus['State'];
  /** The service that it waits for: its own, or the job of a pre-start step. */
  readonly serviceId?: string;
  /** The rollout has yet to write the service. */
  readonly isPending?: boolean;
  /** Its new release may yet be rejected. */
  readonly isUndecided?: boolean;
  /** The write that is due now. */
  readonly step?: Step;
}

export interface ProgressContext {
  readonly tx: ReadTx;
  readonly stack: Stack;
  readonly now: number;
  readonly outgoing: OutgoingWriters;
  /** Undefined for a service that is not part of the rollout. */
  readonly progressOf: (key: string) => Progress | undefined;
}

type Next = Omit<Progress, 'upToDate' | 'desired'>;

const NONE = { upToDate: 0, desired: 0 };
const SKIP_REMEDY = 'if that answer is intended, deploy with --skip-response-check';

export function assess(context: ProgressContext, entry: StackEntry): Progress {
  const { tx, stack, now } = context;
  const { spec } = serviceOf(entry);
  const revision = stack.revisions.at(-1);
  const service = findByName(tx, 'service', nameOf(spec));
  const writes = entry.action >= Action.WRITE && !stack.spec?.verifiesOnly;
  const blocker = blockerOf(context, entry);
  if (writes && service?.stackStamp?.revisionId !== revision?.id) {
    const desired = replicasOf(spec) ?? 0;
    const next = blocker
      ? { state: 'waiting' as const, message: blocker }
      : nextStep(context, entry);
    return { ...next, upToDate: 0, desired, isPending: true };
  }
  if (!service) return { ...NONE, state: 'failed', message: 'the service was removed' };
  const serviceId = service.id;
  if (writes && service.stackStamp?.isSuperseded)
    return { ...NONE, serviceId, state: 'failed', message: 'another update replaced its canary' };
  const sinceIndex = rolloutIndex(stack);
  const wasWritten = writes || (stack.state === State.DEPLOYING && isRejected(service));
  const health = withRemedy(tx, service, healthOf(tx, service, { now, sinceIndex, wasWritten }));
  const wasCreated = writes && !service.specVersion?.index;
  if (revision?.rollbackOf && !stack.spec?.verifiesOnly && isJob(service) && !wasCreated) {
    return { ...NONE, serviceId, state: 'ready', hasCompleted: true };
  }
  // An unchanged service may be down only because of a dependency that this rollout repairs.
  if (!writes && blocker && health.state !== 'ready') {
    return { ...health, serviceId, state: 'waiting', message: blocker, isUnplaced: false };
  }
  const isProbed = health.state === 'ready' && writes && !revision?.rollbackOf;
  const isUndecided = health.state === 'updating' && openCandidate(service) !== undefined;
  return { ...health, serviceId, isUndecided, ...(isProbed && handoverProgress(tx, service, now)) };
}

function withRemedy(tx: ReadTx, service: Service, health: Health): Health {
  if (health.state !== 'failed') return health;
  const task = tx.get('task', health.failedTask ?? '');
  const isByAnswer = task
    ? reasonOf(task) === TaskReason.BAD_RESPONSES
    : rolloutOf(service)?.failure?.answer;
  return isByAnswer ? { ...health, message: `${health.message}; ${SKIP_REMEDY}` } : health;
}

/** A service that has been given another's requests is ready once it answers them. */
function handoverProgress(tx: ReadTx, service: Service, now: number): Next | undefined {
  for (const route of routesOf(service.spec)) {
    const { hasStandIn, handoverFailure } = claimOf({ route, service });
    if (!hasStandIn) continue;
    if (handoverFailure) return { state: 'failed', message: `${handoverFailure}; ${SKIP_REMEDY}` };
    if (isAnswered(tx, { route, service }, now))
      return { state: 'updating', message: `waiting for it to answer ${routeName(route)}` };
  }
  return undefined;
}

/** It runs or is meant to, although its service is gone or the task was told to stop. */
export function isLingering(tx: ReadTx, task: Task): boolean {
  const isOrphan = task.serviceId !== '' && !tx.get('service', task.serviceId);
  if (isRunnable(task)) return isOrphan && !hasEnded(task);
  return mayBeRunning(task) && !isDown(tx.get('node', task.nodeId));
}

/** A rollout that changes nothing cannot cure earlier exits, so they count too. */
function rolloutIndex({ spec, meta }: Stack): number {
  return spec?.verifiesOnly ? 0 : (meta?.specVersion?.index ?? 0);
}

function blockerOf({ progressOf }: ProgressContext, entry: StackEntry): string | undefined {
  for (const dependency of serviceOf(entry).dependsOn) {
    const progress = progressOf(dependency.key);
    const lacking = progress && unmet(dependency, progress);
    if (lacking) return `waiting for ${dependency.key} to ${lacking}`;
  }
  // Until its update has ended, the orchestrator may roll it back onto the data.
  const writer = entry.dataHolders.find((key) => progressOf(key)?.state !== 'ready');
  if (writer) return `waiting for ${writer} to release a volume`;
  const shrinking = entry.admission?.limitHolders.find((key) => progressOf(key)?.state !== 'ready');
  if (shrinking) return `waiting for ${shrinking} to release part of the stack's limits`;
  const successor = entry.admission?.routeSuccessors.find(
    (key) => progressOf(key)?.state !== 'ready',
  );
  if (successor) return `waiting for ${successor} to take over a route`;
  const holder = entry.portHolders.find(
    (key) => progressOf(key)?.isPending || progressOf(key)?.canary,
  );
  return holder && `waiting for ${holder} to release a port`;
}

function unmet({ condition, isOptional }: StackDependency, progress: Progress): string | undefined {
  const { state, hasStarted, hasCompleted, isHealthy } = progress;
  if (state === 'failed' && isOptional) return undefined;
  if (condition === Condition.COMPLETED) return hasCompleted ? undefined : 'complete';
  if (progress.isUndecided) return 'finish its update';
  if (state === 'ready' || isHealthy) return undefined;
  if (condition === Condition.HEALTHY) return 'be healthy';
  return hasStarted && state !== 'failed' ? undefined : 'start';
}

function nextStep(context: ProgressContext, entry: StackEntry): Next {
  // Pre-start steps mount the service's data. Without any, the old service serves until they succeed.
  const hasData = wantedData(serviceOf(entry)).length > 0;
  const next =
    hasData || entry.admission?.removesFirst
      ? (removal(context, entry) ?? previousWriter(context, entry) ?? preStart(context, entry))
      : (preStart(context, entry) ?? removal(context, entry));
  return next ?? { state: 'updating', step: { type: 'write' } };
}

function preStart({ tx, stack }: ProgressContext, entry: StackEntry): Next | undefined {
  const steps = entry.runsPreStart ? serviceOf(entry).preStart.length : 0;
  for (let index = 0; index < steps; index++) {
    const run = preStartRun(tx, entry, index);
    if (run?.outcome.state === 'succeeded') continue;
    const isOwn = run?.job.stackStamp?.revisionId === stack.revisions.at(-1)?.id;
    const what = `pre-start step ${index + 1} of ${steps}`;
    if (!run || (run.outcome.state === 'failed' && !isOwn)) {
      return { state: 'pre-start', message: what, step: { type: 'pre-start', index } };
    }
    const {
      state,
      message,
      failedTask,
      isUnplaced = false,
    } = healthOf(tx, run.job, { now: 0, sinceIndex: 0 });
    if (state === 'failed') return { state, message: `${what} failed: ${message}`, failedTask };
    return {
      state: 'pre-start',
      message: isUnplaced ? `${what}: ${message}` : what,
      isUnplaced,
      serviceId: run.job.id,
    };
  }
  return undefined;
}

function removal({ tx }: ProgressContext, { replacedIds }: StackEntry): Next | undefined {
  if (replacedIds.some((id) => tx.get('service', id)))
    return { state: 'removing', step: { type: 'remove-replaced' } };
  const isStopping = replacedIds.some((serviceId) =>
    tx.find('task', { serviceId }).some((task) => isLingering(tx, task)),
  );
  return isStopping ? { state: 'removing', message: 'stopping the old tasks' } : undefined;
}

/** The plan cannot name all previous writers: a superseded rollout may have removed their service. */
function previousWriter({ tx, outgoing }: ProgressContext, entry: StackEntry): Next | undefined {
  const service = findByName(tx, 'service', nameOf(entry.service?.spec));
  const current = new Set(writtenData(service?.spec));
  for (const data of wantedData(serviceOf(entry))) {
    if (current.has(data)) continue;
    const shares = ({ spec: task, serviceAnnotations: annotations }: Task) =>
      sharesData(data, entry.service?.spec, { task, annotations, networks: [] });
    const writer = outgoing(data).find((task) => task.serviceId !== service?.id && !shares(task));
    if (!writer) continue;
    const message = `waiting for ${writer.serviceAnnotations?.name} to stop writing to ${describeWritten(serviceOf(entry), data)}`;
    return { state: 'removing', message };
  }
  return undefined;
}

// A write of a service's spec starts, keeps or cancels its canary in the same transaction.

import { groupBy } from '../../../common/base/group-by.ts';
import { newId } from '../../../common/base/ids.ts';
import type { Random } from '../../../common/base/random.ts';
import {
  CanaryStatus_Phase as CanaryPhase,
  CanaryPolicy,
  CanaryStatus,
} from '../../../proto/gen/swarm/canary.ts';
import { Endpoint, type Service, type Task } from '../../../proto/gen/swarm/objects.ts';
import { Candidate_Phase as CandidatePhase } from '../../../proto/gen/swarm/releases.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { isRollback, type ServiceWrite } from '../../admission/service/admit.ts';
import { isDown } from '../../model/nodes/nodes.ts';
import { removedReferences } from '../../model/references.ts';
import type { ReleaseEvent } from '../../model/releases/advance.ts';
import { recordOf, releasesOf } from '../../model/releases/record.ts';
import { isSameMessage } from '../../model/same-message.ts';
import { isSleeping } from '../../model/services/autoscale.ts';
import { activeCanary, stableVersionOf } from '../../model/services/canary.ts';
import { isNewRelease } from '../../model/services/dirty.ts';
import { replicasOf } from '../../model/specs/modes.ts';
import { isExhausted } from '../../model/tasks/restart-policy.ts';
import {
  byAge,
  endedByItself,
  isRunnable,
  isRunning,
  isUnplaced,
} from '../../model/tasks/tasks.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { allocateService } from '../allocator/service.ts';
import { withFreePorts } from './apply.ts';

export interface SpecWrite {
  readonly tx: WriteTx;
  readonly random: Random;
  readonly now: number;
  readonly write: ServiceWrite;
}

export const STARTING = 'waiting for the new tasks to be ready';

/** The events of a release. `plain` are those without a canary. */
export function withCanary(
  change: SpecWrite,
  stored: Service,
  release: ReleaseEvent & { kind: 'release' },
  plain: ReleaseEvent[],
): ReleaseEvent[] {
  const { now, random, write } = change;
  const { spec } = release.written;
  const { accepted, candidate } = releasesOf(stored);
  const isNew = isNewRelease(stableVersionOf(stored).spec, spec);
  if (isRollback(write) || write.skipsCanary || !isNew || (!spec?.canary && activeCanary(stored)))
    return [...plain, ...cancelledCanary(change, stored)];
  if (!spec?.canary) return [...plain, { kind: 'canary', status: undefined }];
  // A release that has passed and is rolling out is what the canary runs beside.
  const hasPassed = candidate?.phase === CandidatePhase.ROLLING;
  const stableEndpoint =
    stored.stableEndpoint ??
    (replicasOf(spec)
      ? endpointOf(change.tx, stored, hasPassed ? stored.spec : accepted.spec)
      : undefined);
  const init = { id: newId(random), policy: spec.canary, startedAt: new Date(now) };
  const status = atStep(CanaryStatus.fromPartial(init), 0, now);
  if (!stableEndpoint) {
    const message = 'canary skipped: no task of the old version could serve beside it';
    return [...plain, ended(status, CanaryPhase.SKIPPED, message, now)];
  }
  const started: ReleaseEvent[] = [
    release,
    { kind: 'begin' },
    { kind: 'canary', status, stableEndpoint },
  ];
  return hasPassed ? [{ kind: 'accept' }, ...started] : started;
}

export function cancelledCanary({ write, now }: SpecWrite, stored: Service): ReleaseEvent[] {
  const canary = activeCanary(stored);
  const cause = isRollback(write) ? 'a rollback' : 'another update';
  const message = `canary cancelled by ${cause}${write.isStackRollback ? ' of the stack' : ''}`;
  return canary ? [ended(canary, CanaryPhase.CANCELLED, message, now)] : [];
}

/** Passed steps mean nothing under another policy. The tasks stay. */
export function repeatedCanary(
  { now }: SpecWrite,
  stored: Service,
  { canary: policy }: ServiceSpec,
): ReleaseEvent[] {
  const canary = activeCanary(stored);
  if (!canary || isSameMessage(CanaryPolicy, canary.policy, policy)) return [];
  return [{ kind: 'canary', status: atStep({ ...canary, policy, share: 0, results: [] }, 0, now) }];
}

export function ended(
  canary: CanaryStatus,
  phase: CanaryPhase,
  message: string,
  now: number,
): ReleaseEvent {
  const share = phase === CanaryPhase.PROMOTED ? 100 : 0;
  const status = { ...canary, phase, share, message, isWaiting: undefined, endedAt: new Date(now) };
  return { kind: 'canary', status };
}

/** The share stays until the step's tasks are ready. */
export function atStep(canary: CanaryStatus, step: number, now: number): CanaryStatus {
  const waiting = { phase: CanaryPhase.STARTING, message: STARTING, isWaiting: true };
  return { ...canary, ...waiting, step, stepStartedAt: new Date(now) };
}

/** The ports and VIPs with which `stable` can serve beside a canary; undefined if it cannot. */
function endpointOf(
  tx: WriteTx,
  stored: Service,
  stable: ServiceSpec | undefined,
): Endpoint | undefined {
  const canServe =
    viableTasks(tx, stored).length > 0 || isSleeping(stored) || isAboutToStart(tx, stored);
  if (!stable || !canServe || stored.stopped) return undefined;
  if (stable === stored.spec) return stored.endpoint ?? Endpoint.fromPartial({});
  const isLost =
    recordOf(stored).barrier ||
    removedReferences(tx, stable).length > 0 ||
    withFreePorts(tx, stored, stable).loss;
  return isLost ? undefined : allocateService(tx, { ...stored, spec: stable }).endpoint;
}

/** The tasks that run, or that are starting in a slot which has not failed. */
function viableTasks(tx: ReadTx, { id }: Service): Task[] {
  const tasks = tx.find('task', { serviceId: id }).filter(({ canary }) => !canary);
  const failedSlots = new Set(tasks.filter(endedByItself).map(({ slot }) => slot));
  return tasks
    .filter(isRunnable)
    .filter((task) =>
      isRunning(task)
        ? !isDown(tx.get('node', task.nodeId))
        : !isUnplaced(task) && !failedSlots.has(task.slot),
    );
}

/** It was just woken, started or scaled up from 0, and the orchestrator has yet to create its tasks. */
function isAboutToStart(tx: ReadTx, { id, spec }: Service): boolean {
  const tasks = tx.find('task', { serviceId: id }).filter(({ canary }) => !canary);
  if (!replicasOf(spec) || tasks.some(isRunnable)) return false;
  return ![...groupBy(tasks.sort(byAge), ({ slot }) => slot).values()].some(isExhausted);
}

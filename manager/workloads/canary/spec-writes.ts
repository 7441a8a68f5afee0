// A write of a service's spec starts, keeps or cancels its canary in the same transaction.

import { groupBy } from '../../../common/base/group-by.ts';
import { newId } from '../../../common/base/ids.ts';
import type { Random } from '../../../common/base/random.ts';
import {
  CanaryPolicy,
  CanaryStatus,
  CanaryStatus_Phase as Phase,
} from '../../../proto/gen/swarm/canary.ts';
import { Endpoint, type Service, type Task } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceWrite } from '../../admission/service/admit.ts';
import { withRouteChanges } from '../../admission/service/route-rollback.ts';
import { isDown } from '../../model/nodes/nodes.ts';
import { isSameMessage } from '../../model/same-message.ts';
import { isSleeping } from '../../model/services/autoscale.ts';
import { activeCanary, hasStableVersion, stableVersionOf } from '../../model/services/canary.ts';
import { changesTasks, isDirty, isNewRelease } from '../../model/services/dirty.ts';
import { servingVersion, withPrevious } from '../../model/serving-version.ts';
import { replicasOf } from '../../model/specs/modes.ts';
import { isExhausted } from '../../model/tasks/restart-policy.ts';
import {
  byAge,
  endedByItself,
  isRunnable,
  isRunning,
  isUnplaced,
} from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';
import { atStep, ended, newUpdateStatus, withProgress } from './transitions.ts';

interface SpecWrite {
  readonly random: Random;
  readonly now: number;
  readonly tx: ReadTx;
  readonly stored: Service;
  readonly write: ServiceWrite;
}

/** `service` has the new spec, and does not have its VIPs and ports yet. */
export function withCanary(change: SpecWrite, service: Service): Service {
  const { now, tx, stored, write } = change;
  if (hasStableVersion(stored)) return duringCanary(change, service);
  if (isExempt(write) || !isNewRelease(stored.spec, service.spec)) return service;
  const plain = service.canaryStatus ? { ...service, canaryStatus: undefined } : service;
  if (!service.spec?.canary) return plain;

  const old = viableTasks(tx, stored);
  const canServe =
    (old.length > 0 || isSleeping(stored) || isAboutToStart(tx, stored)) && !stored.stopped;
  if (!canServe || replicasOf(service.spec) === 0) {
    const canaryStatus = newStatus(change, service);
    const message = 'canary skipped: no task of the old version could serve beside it';
    return ended({ ...service, canaryStatus }, Phase.SKIPPED, message, now);
  }
  if (old.length > 0 && old.every((task) => !isDirty(service, task, tx.get('node', task.nodeId))))
    return plain;
  const stable = servingVersion(tx, stored);
  const replicas = replicasOf(stored.spec) || 1;
  return started(change, withPrevious(service, stable, replicas), stable);
}

function isExempt({ source, isStackRollback, skipsCanary }: ServiceWrite): boolean {
  return source === 'rollback' || Boolean(isStackRollback || skipsCanary);
}

function duringCanary(change: SpecWrite, written: Service): Service {
  const { now, stored, write } = change;
  const stable = stableVersionOf(stored);
  const cancelled = (service: Service, cause: string) => ({
    ...ended(service, Phase.CANCELLED, `canary cancelled by ${cause}`, now),
    endpoint: stable.endpoint,
  });
  if (write.source === 'rollback') {
    // A second rollback must not roll the rejected version out.
    const restored = { ...written, previousSpec: undefined, previousSpecVersion: undefined };
    return cancelled(restored, 'a rollback');
  }

  const isSameVersion = !changesTasks(stored.spec, written.spec);
  const isScale = isSameVersion && replicasOf(stored.spec) !== replicasOf(written.spec);
  const replicas = (!isScale && replicasOf(stable.spec)) || (replicasOf(written.spec) ?? 0);
  const spec =
    isSameVersion && stable.spec
      ? withRouteChanges(stable.spec, stored.spec, written.spec)
      : stable.spec;
  const service = withPrevious(withSupersededStamp(stored, written), { ...stable, spec }, replicas);
  if (isSameVersion && written.spec?.canary)
    return withCurrentPolicy({ ...service, updateStatus: stored.updateStatus }, now);
  if (isExempt(write)) return cancelled(service, 'a rollback of the stack');
  if (!service.spec?.canary || !isNewRelease(stable.spec, service.spec))
    return cancelled(service, 'another update');
  return started(change, service, stable);
}

/** Fails the deploy that waits for the canary. A deploy's own write replaces the stamp. */
function withSupersededStamp(stored: Service, service: Service): Service {
  const { stackStamp, spec } = service;
  if (!stackStamp || !isNewRelease(stored.spec, spec)) return service;
  return { ...service, stackStamp: { ...stackStamp, isSuperseded: true } };
}

/** Passed steps mean nothing under another policy. The tasks stay. */
function withCurrentPolicy(service: Service, now: number): Service {
  const canary = activeCanary(service);
  const policy = service.spec?.canary;
  if (!canary || isSameMessage(CanaryPolicy, canary.policy, policy)) return service;
  return withProgress(service, atStep({ ...canary, policy, share: 0, results: [] }, 0, now));
}

function started(change: SpecWrite, service: Service, stable: Service): Service {
  const { tx, now } = change;
  const canary = newStatus(change, service);
  const updateStatus = newUpdateStatus(tx, service, now);
  const endpoint = stable.endpoint ?? Endpoint.fromPartial({});
  return withProgress({ ...service, updateStatus, endpoint, stableEndpoint: endpoint }, canary);
}

function newStatus({ now, random }: SpecWrite, { spec }: Service): CanaryStatus {
  const init = { id: newId(random), policy: spec?.canary, startedAt: new Date(now) };
  return atStep(CanaryStatus.fromPartial(init), 0, now);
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

// Stops, starts and restarts one service. None of these makes a revision or replaces the previous spec.

import { conflict, failedPrecondition } from '../../common/base/errors.ts';
import type { Empty, ServiceActionRequest } from '../../proto/gen/swarm/control.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../proto/gen/swarm/types.ts';
import { refuseInCanary } from '../admission/service/policies.ts';
import { preStartOf } from '../admission/stack/pre-start.ts';
import { type ControlContext, requireObject, writeObject } from '../admission/write.ts';
import { healthOf } from '../model/health/convergence.ts';
import { hasReplacedAll, isRejected } from '../model/releases/facts.ts';
import { withForcedUpdate } from '../model/services/dirty.ts';
import { nextIteration } from '../model/services/jobs.ts';
import { isJob } from '../model/specs/modes.ts';
import { nameOf } from '../model/specs/specs.ts';
import { findStack, isUnderWay } from '../model/specs/stack-content.ts';
import { stackOf } from '../store/index-keys.ts';
import type { ReadTx, WriteTx } from '../store/types.ts';
import { advanced } from '../workloads/releases/apply.ts';
import { withStopped } from '../workloads/services/stopped.ts';

type Change = (tx: WriteTx, service: Service, now: number) => Service;

export const stopService = operation((tx, service, now) => {
  requireOperable(tx, service);
  return withStopped(tx, service, { isOnDemand: false }, now);
});

/** Also gives a new attempt to a service whose restart policy has given up. */
export const startService = operation((tx, service, now) => {
  if (service.oneOff) return releaseTask(tx, service);
  requireOperable(tx, service);
  const started = withStopped(tx, service, undefined, now);
  const { isExhausted } = healthOf(tx, started, { now, sinceIndex: 0 });
  return isExhausted && !wouldRollOutRejected(started) ? restarted(tx, started, now) : started;
});

export const restartService = operation((tx, service, now) => {
  requireOperable(tx, service);
  requireRestartable(service);
  return restarted(tx, withStopped(tx, service, undefined, now), now);
});

export function requireRestartable(service: Service): void {
  refuseInCanary(service, 'restart');
  if (!wouldRollOutRejected(service)) return;
  const name = nameOf(service.spec);
  throw failedPrecondition(
    `a restart of ${name} would roll out its rejected release`,
    `First run "swarmctl stack deploy" with a fix, or undo that release with "swarmctl service rollback ${name}".`,
  );
}

function wouldRollOutRejected(service: Service): boolean {
  return isRejected(service) && !hasReplacedAll(service);
}

function operation(change: Change) {
  return async (context: ControlContext, { serviceId }: ServiceActionRequest): Promise<Empty> => {
    await writeObject(context, 'service', (tx) => {
      const stored = requireObject(tx, 'service', serviceId);
      const changed = change(tx, stored, context.clock.now());
      if (changed !== stored) tx.update('service', changed);
      return changed;
    });
    return {};
  };
}

function restarted(tx: ReadTx, service: Service, now: number): Service {
  const { spec, meta, cronStatus } = service;
  if (cronStatus || !spec) return service;
  if (isJob(service)) return { ...service, jobStatus: nextIteration(service, now) };
  const written = { spec: withForcedUpdate(spec), version: meta?.version };
  return advanced(tx, service, now, { kind: 'restart', written });
}

/** The client of a one-off job has attached to its container. */
function releaseTask(tx: WriteTx, job: Service): Service {
  for (const task of tx.find('task', { serviceId: job.id })) {
    if (task.desiredState === TaskState.READY)
      tx.update('task', { ...task, desiredState: TaskState.COMPLETE });
  }
  return job;
}

function requireOperable(tx: ReadTx, service: Service): void {
  const [name, stack] = [nameOf(service.spec), stackOf('service', service)];
  if (!stack || preStartOf(service))
    throw failedPrecondition(`${name} is not a service of a stack`, 'Scale, update or remove it.');
  if (!isUnderWay(findStack(tx, stack))) return;
  throw conflict(
    `stack ${stack} is busy: a deploy or rollback is under way`,
    'Wait until it has ended, or supersede it with a rollback.',
  );
}

import { failedPrecondition, invalid } from '../../../common/base/errors.ts';
import { newId } from '../../../common/base/ids.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { STACK_COMMAND_LIMITS as LIMITS } from '../../../common/limits/stack-commands.ts';
import { isReservedLabel } from '../../../common/workloads/labels/table.ts';
import type {
  CreateOneOffRequest,
  Empty,
  ServiceActionRequest,
} from '../../../proto/gen/swarm/control.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { type Actor, authorizeTarget } from '../../admission/policy/authorize.ts';
import { judge } from '../../admission/policy/judge.ts';
import { refuseViolations } from '../../admission/policy/refusals.ts';
import { scopeOf } from '../../admission/policy/scope.ts';
import { totalsOverLimits } from '../../admission/service/limits.ts';
import { serviceViolations } from '../../admission/service/spec.ts';
import { limitRefusal } from '../../admission/service/stack-limits.ts';
import { refuseNew } from '../../admission/violations.ts';
import {
  type ControlContext,
  requireObject,
  writeObject,
  writeOnce,
} from '../../admission/write.ts';
import { isGlobal } from '../../model/specs/modes.ts';
import { mapContainers } from '../../model/specs/sidecars.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { nextLogicalTime } from '../../model/tasks/logical-time.ts';
import { volumeNames } from '../../model/volumes/holds.ts';
import { locateVolumes } from '../../model/volumes/locate-volume.ts';
import { requireNoRestore } from '../../model/volumes/restores.ts';
import { requireNoTransfer } from '../../model/volumes/transfers.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';
import { allocateService } from '../../workloads/allocator/service.ts';
import { newTask } from '../../workloads/orchestrator/plan.ts';
import { oneOffContainer, oneOffJob } from './job.ts';
import { chooseReplica, requireDataAt } from './replica.ts';
import { admitWriter } from './writers.ts';

/** Stores the job with its only task. Unless it is detached, the task waits at READY for `startService`. */
export async function createOneOff(
  context: ControlContext,
  request: CreateOneOffRequest,
): Promise<{ service: Service }> {
  const { clock, random } = context;
  const reserved = Object.keys(request.labels).find(isReservedLabel);
  if (reserved) throw invalid(`the label ${reserved} is reserved`);
  const created = await writeObject(context, 'service', (tx) => {
    const service = requireObject(tx, 'service', request.serviceId);
    const replica = chooseReplica(tx, service, request);
    const draft = oneOffJob(service, request, replica, newId(random));
    admit(tx, service, draft);
    const job = allocateService(tx, draft);
    tx.create('service', job);
    const [cluster] = tx.all('cluster');
    const task = newTask(job, cluster, {
      id: newId(random),
      slot: replica.slot,
      nodeId: (isGlobal(job) && replica.nodeId) || '',
      desiredState: request.isDetached ? TaskState.COMPLETE : TaskState.READY,
      now: new Date(clock.now()),
      logicalTime: nextLogicalTime(job, [], clock.now()),
      endpoint: { spec: job.spec?.endpoint, ports: [], virtualIps: [] },
      listenWait: undefined,
    });
    refuseDuringTransfer(tx, task);
    requireDataAt(tx, service, task, replica);
    const joinedContainerId = replica.joined?.status?.container?.containerId ?? '';
    const { consoleSize, sidecar } = request;
    const oneOff = { joinedContainerId, consoleSize, sidecar };
    const exclusion = admitWriter(tx, service, { ...task, oneOff });
    tx.create('task', { ...task, oneOff: { ...oneOff, exclusion } });
    return job;
  });
  return { service: created };
}

/** Starts a new lease period. */
export async function renewOneOff(
  context: ControlContext,
  { serviceId }: ServiceActionRequest,
): Promise<Empty> {
  await writeOnce(context, (tx) => {
    tx.update('service', { ...requireObject(tx, 'service', serviceId) });
    return serviceId;
  });
  return {};
}

/** As for exec, the command gets what the spec grants, so the caller must be allowed to deploy that spec. */
export function authorizeOneOff(actor: Actor, request: CreateOneOffRequest): void {
  const service = authorizeTarget(actor, 'enter', 'service', request.serviceId);
  if (!service?.spec) return;
  const stored = service.spec;
  const unexposed = { ...stored, endpoint: undefined, routing: undefined };
  const container = oneOffContainer(service, request);
  const { joined } = chooseReplica(actor.tx, service, request);
  const violations = [
    mapContainers(unexposed, (_, name) => (name === request.sidecar ? container : {})),
    // The running task may have an earlier spec, with other networks.
    ...(joined ? [{ ...unexposed, task: joined.spec }] : []),
  ].flatMap((spec) => judge(scopeOf(actor.tx, actor.caller), { kind: 'service', spec, stored }));
  refuseViolations(actor.caller, `run a command in service ${nameOf(stored)}`, violations);
}

/** A transfer's hold would stop the service, and then wait for the job's command. */
function refuseDuringTransfer(tx: ReadTx, task: Task): void {
  const copies = locateVolumes(tx, task).flatMap(({ location }) =>
    location.kind === 'new' ? [] : location.copies,
  );
  for (const copy of copies) requireNoTransfer(tx, copy);
  // A restore also replaces volumes that no slot claims, such as those of a global service.
  for (const volume of volumeNames(tx, task)) requireNoRestore(tx, volume);
}

/** The service's references, volume policies and grants were admitted with it, and must not change. */
function admit(tx: ReadTx, service: Service, job: Service): void {
  const stack = stackOf('service', service);
  if (!stack || service.stackStamp?.preStartOf)
    throw failedPrecondition(`${nameOf(service.spec)} is not a service of a stack`);
  const others = tx.find('service', { stack }).filter(({ oneOff }) => oneOff);
  checkLimit(LIMITS.oneOffs, `stack ${stack}`, others.length + 1);
  const spec = job.spec as ServiceSpec;
  refuseNew(serviceViolations(spec), service.spec && serviceViolations(service.spec));
  refuseNew(totalsOverLimits(tx, job.id, spec));
  const refusal = limitRefusal(tx, job);
  if (refusal) throw refusal;
}

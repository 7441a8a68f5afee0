import type * as Api from '../../../../common/api/docker/objects.ts';
import type { TaskReasonName } from '../../../../common/api/health/task-reason.ts';
import { CLUSTER_LIMITS } from '../../../../common/limits/cluster.ts';
import { reasonOf, sidecarOf } from '../../../../manager/index.ts';
import type {
  NetworkAttachment,
  NodeRejection,
  Task,
} from '../../../../proto/gen/swarm/objects.ts';
import type { TaskSpec } from '../../../../proto/gen/swarm/specs.ts';
import { TaskState as State, TaskReason } from '../../../../proto/gen/swarm/types.ts';
import { rfc3339 } from '../../http/time.ts';
import {
  annotationsToApi,
  genericResourcesToApi,
  metaToApi,
  nonEmpty,
  nonEmptyList,
  nonZero,
  optional,
  words,
} from '../common.ts';
import { attachedNetworkToApi } from '../network.ts';
import { portToApi } from './published-port.ts';
import { taskSpecToApi } from './task-spec-to-api.ts';

export const taskStates = words({
  new: State.NEW,
  pending: State.PENDING,
  assigned: State.ASSIGNED,
  accepted: State.ACCEPTED,
  preparing: State.PREPARING,
  ready: State.READY,
  starting: State.STARTING,
  running: State.RUNNING,
  complete: State.COMPLETE,
  shutdown: State.SHUTDOWN,
  failed: State.FAILED,
  rejected: State.REJECTED,
  remove: State.REMOVE,
  orphaned: State.ORPHANED,
});

/** A task in the API's JSON; `Rejections` is ours: why no node takes a waiting task. */
export function taskToApi(
  task: Task,
  specToApi: typeof taskSpecToApi = taskSpecToApi,
): Api.TaskObject {
  return {
    ID: task.id,
    ...metaToApi(task.meta),
    ...annotationsToApi(task.annotations),
    Spec: task.spec ? specToApi(task.spec) : {},
    ...nonEmpty('ServiceID', task.serviceId),
    ...nonZero('Slot', task.slot),
    ...nonEmpty('NodeID', task.nodeId),
    Status: statusToApi(task),
    DesiredState: taskStates.toWord(task.desiredState),
    ...nonEmptyList('NetworksAttachments', task.networks.map(attachmentToApi)),
    ...nonEmptyList('GenericResources', genericResourcesToApi(task.assignedGenericResources)),
    ...optional('JobIteration', task.jobIteration && { Index: task.jobIteration.index }),
    ...optional('PlannedNodeID', task.plannedMove?.nodeId),
    ...optional('Replaces', task.replaces),
    ...optional('CanaryID', task.canary?.id),
    Volumes: null,
    ...nonEmptyList('Warnings', task.volumePlacement?.warnings ?? []),
    ...nonEmptyList('Rejections', task.rejections.map(rejectionToApi)),
  };
}

/** `taskToApi` for one list. The tasks of a service share their spec, which is converted once, in whatever order they come. */
export function taskListConverter(): (task: Task) => Api.TaskObject {
  const specs = new Map<TaskSpec, ReturnType<typeof taskSpecToApi>>();
  const specToApi = (spec: TaskSpec) => {
    const converted = specs.get(spec) ?? taskSpecToApi(spec);
    if (specs.size >= CLUSTER_LIMITS.services.max) specs.clear();
    specs.set(spec, converted);
    return converted;
  };
  return (task) => taskToApi(task, specToApi);
}

function reasonName(reason: TaskReason): TaskReasonName | undefined {
  if (reason <= TaskReason.OTHER) return undefined;
  return TaskReason[reason]?.toLowerCase().replaceAll('_', '-') as TaskReasonName | undefined;
}

function statusToApi(task: Task) {
  const { status } = task;
  const container = status?.container;
  // `service ps` shows only `Err`, which also tells why a pending task waits.
  const err = status?.reason === TaskReason.AWAITING_CONTAINER ? status.message : status?.err;
  return {
    Timestamp: rfc3339(status?.timestamp),
    State: taskStates.toWord(status?.state ?? State.NEW),
    ...nonEmpty('Message', status?.message ?? ''),
    ...nonEmpty('Err', err ?? ''),
    ...optional('Reason', reasonName(reasonOf(task))),
    ...nonEmpty('Sidecar', sidecarOf(task)),
    ...optional(
      'ContainerStatus',
      container && {
        ContainerID: container.containerId,
        PID: container.pid,
        ExitCode: container.exitCode,
        ...optional('Ready', container.ready),
        ...optional('RequestsCut', container.requestsCut),
        ...optional(
          'Sidecars',
          container.sidecars?.items.map(({ name, containerId, exitCode, hasExited }) => ({
            Name: name,
            ContainerID: containerId,
            ...(hasExited && { ExitCode: exitCode }),
          })),
        ),
      },
    ),
    PortStatus: nonEmptyList('Ports', status?.portStatus?.ports.map(portToApi) ?? []),
  };
}

function attachmentToApi(attachment: NetworkAttachment) {
  return {
    Network: attachment.network ? attachedNetworkToApi(attachment.network) : {},
    Addresses: attachment.addresses,
  };
}

export function rejectionToApi(rejection: NodeRejection) {
  return {
    NodeID: rejection.nodeId,
    Filter: rejection.filter,
    Wanted: rejection.wanted,
    Had: rejection.had,
  };
}

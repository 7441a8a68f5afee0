import type * as Api from '../../../../common/api/docker/objects.ts';
import { isSleeping, runSpecOf } from '../../../../manager/index.ts';
import type { Endpoint, Service } from '../../../../proto/gen/swarm/objects.ts';
import {
  type JobStatus,
  UpdateStatus_UpdateState as UpdateState,
  type UpdateStatus,
} from '../../../../proto/gen/swarm/types.ts';
import { metaToApi, nonEmptyList, optional, timeToApi, words } from '../common.ts';
import { ownerToApi } from '../owner.ts';
import { portToApi } from './published-port.ts';
import { withDefaults } from './service-defaults.ts';
import { autoscaleStatusToApi, canaryStatusToApi } from './service-policies.ts';
import { endpointSpecToApi, serviceSpecToApi } from './service-spec.ts';

/** How many tasks of a service there are and should be: `ServiceStatus` of the API. */
export interface ServiceCounts {
  readonly RunningTasks: number;
  readonly DesiredTasks: number;
  readonly CompletedTasks: number;
}

export interface ServiceToApiInit {
  /** Show what an unset field of the spec means. */
  insertDefaults?: boolean;
  counts?: ServiceCounts | undefined;
  releases?: Api.ServiceObject['Releases'];
  /** Not Docker's: settings without effect, and limits that the stored spec is over. */
  warnings?: readonly string[];
}

export function serviceToApi(service: Service, init: ServiceToApiInit = {}): Api.ServiceObject {
  const specToApi = (spec: NonNullable<Service['spec']>) =>
    serviceSpecToApi(
      init.insertDefaults ? withDefaults(service.cronStatus ? runSpecOf(spec) : spec) : spec,
    );
  return {
    ID: service.id,
    ...metaToApi(service.meta),
    Owner: ownerToApi('service', service),
    Spec: { Name: '', ...specToApi(service.spec ?? { networks: [] }) },
    ...optional('PreviousSpec', service.previousSpec && specToApi(service.previousSpec)),
    ...optional('Stopped', service.stopped && true),
    ...optional('Sleeping', isSleeping(service) || undefined),
    ...optional('CanaryStatus', service.canaryStatus && canaryStatusToApi(service.canaryStatus)),
    ...optional('AutoscaleStatus', autoscaleStatusToApi(service)),
    ...optional('Releases', init.releases),
    Endpoint: endpointToApi(service.endpoint),
    ...updateStatusToApi(service.updateStatus),
    ...optional('ServiceStatus', init.counts),
    ...optional('JobStatus', service.jobStatus && jobStatusToApi(service.jobStatus)),
    ...nonEmptyList('Warnings', init.warnings ?? []),
  };
}

function endpointToApi(endpoint: Endpoint | undefined) {
  if (!endpoint) return { Spec: {} };
  const addresses = endpoint.virtualIps.map(({ networkId, addr }) => ({
    NetworkID: networkId,
    Addr: addr,
  }));
  return {
    Spec: endpoint.spec ? endpointSpecToApi(endpoint.spec) : {},
    ...nonEmptyList('Ports', endpoint.ports.map(portToApi)),
    ...nonEmptyList('VirtualIPs', addresses),
  };
}

const updateStates = words({
  updating: UpdateState.UPDATING,
  paused: UpdateState.PAUSED,
  completed: UpdateState.COMPLETED,
  rollback_started: UpdateState.ROLLBACK_STARTED,
  rollback_paused: UpdateState.ROLLBACK_PAUSED,
  rollback_completed: UpdateState.ROLLBACK_COMPLETED,
});

/** '' when there was no update yet. */
export function updateStateOf(service: Service): string {
  return service.updateStatus ? updateStates.toWord(service.updateStatus.state) : '';
}

function updateStatusToApi(status: UpdateStatus | undefined) {
  if (!status || status.state === UpdateState.UNKNOWN) return {};
  const { startedAt, completedAt } = status;
  return {
    UpdateStatus: {
      State: updateStates.toWord(status.state),
      ...timeToApi('StartedAt', startedAt),
      ...timeToApi('CompletedAt', completedAt),
      ...optional('FailedTaskID', status.failedTaskId),
      ...optional('KeptTasks', status.keptTasks),
      // The Docker CLI uses a rollback's message as a format string.
      Message:
        status.state >= UpdateState.ROLLBACK_STARTED
          ? status.message.replace(/(\d)%(?!\w)/g, '$1 percent')
          : status.message,
    },
  };
}

function jobStatusToApi(status: JobStatus) {
  return {
    JobIteration: { Index: status.jobIteration?.index ?? 0 },
    ...timeToApi('LastExecution', status.lastExecution),
  };
}

// The fields of services, tasks, jobs, stacks, secrets and configs.

import type { ServiceObject, TaskObject } from '../../../../common/api/docker/objects.ts';
import type { Site } from '../../../../common/api/health/site.ts';
import type { StackMember } from '../../../../common/api/stacks/commands.ts';
import type { StackLimitsObject } from '../../../../common/api/stacks/limits.ts';
import type {
  RevisionSpec,
  ServicePlan,
  StackObject,
  StackPlan,
  StackRevision,
} from '../../../../common/api/stacks/stack.ts';
import type { JobObject } from '../../../../common/api/workloads/jobs.ts';
import type { ServiceMetrics } from '../../../../common/api/workloads/service-metrics.ts';
import type { attachedNetworkToApi } from '../../convert/network.ts';
import type { configToApi, secretToApi } from '../../convert/secret.ts';
import { stackOfStored, stackOfTask } from './owning-stack.ts';
import { message, omit, unless } from './rules.ts';
import { driver, endpointSpec, owner, port, resources, serviceSpec, taskSpec } from './specs.ts';
import { fieldsOf, type Reader, STACK } from './table.ts';

const versioned = { $: 'ID CreatedAt UpdatedAt', Version: 'Index' } as const;
const owned = { ...versioned, Owner: owner } as const;
const ipam = { Driver: 'Name Options', Configs: 'Subnet Range Gateway' } as const;
const amounts = 'Replicas NanoCPUs MemoryBytes Ports Domains';
const rejection = 'NodeID Filter Wanted Had';
// `stackChangeToApi` hides the values of a change from every role.
const change = {
  $: 'Kind Name Action Restarts',
  Fields: 'Path From To Restarts Default Unchanged',
} as const;
const figures = 'Tasks Restarts Requests Errors MedianMs P95Ms';
const comparison = {
  $: 'Share DurationMs Verdict',
  Stable: figures,
  Canary: figures,
  Reason: message,
} as const;
const demand = 'Metric Value Target Replicas';
const versionSeries = 'Requests Errors MedianMs P95Ms CPUCores Replicas';
const stackInUrl = (_: unknown, { ref }: Reader): string => ref;
/** An admin may have handed a service of the stack to another owner. */
const stackOfMember = (service: { ID?: string }, reader: Reader) =>
  service.ID ? stackOfStored('service')(service, reader) : reader.stack;

const attachedNetwork = fieldsOf<ReturnType<typeof attachedNetworkToApi>>()({
  ...versioned,
  Spec: {
    $: 'Name Labels IPv6Enabled Internal Attachable Ingress Scope',
    DriverConfiguration: 'Name Options',
    IPAMOptions: ipam,
    ConfigFrom: 'Network',
  },
  DriverState: 'Name Options',
  IPAMOptions: ipam,
});

export const releases = {
  Accepted: { $: 'Image AcceptedAt', Warning: message },
  Candidate: { $: 'Image Changes Phase Exposed', Cause: message, Warning: message },
  RolledBack: { $: 'Image Changes', Cause: message, Loss: message },
} as const;

export const WORKLOAD_FIELDS = {
  service: fieldsOf<ServiceObject>()({
    [STACK]: stackOfStored('service'),
    ...owned,
    $: 'ID CreatedAt UpdatedAt Stopped Sleeping',
    CanaryStatus: {
      $: 'ID Phase Step Share Steps IntervalMs Manual Header StartedAt StepStartedAt EndedAt Waiting',
      Results: comparison,
      Message: message,
    },
    AutoscaleStatus: {
      $: 'Min Max',
      Decisions: { $: 'At From To Reason', Demands: demand },
      Limit: { $: 'Cause Since', Message: message },
    },
    Spec: serviceSpec,
    PreviousSpec: serviceSpec,
    Releases: releases,
    Endpoint: { Spec: endpointSpec, Ports: port, VirtualIPs: 'NetworkID Addr' },
    UpdateStatus: { $: 'State StartedAt CompletedAt FailedTaskID KeptTasks', Message: message },
    ServiceStatus: 'RunningTasks DesiredTasks CompletedTasks',
    JobStatus: { $: 'LastExecution', JobIteration: 'Index' },
    Warnings: message,
  }),
  serviceUpdate: { Warnings: message },
  servicePlan: fieldsOf<ServicePlan>()({ $: 'Name', Changes: change, Warnings: message }),
  serviceMetrics: fieldsOf<ServiceMetrics>()({
    [STACK]: stackOfStored('service'),
    $: 'ID',
    Comparison: comparison,
    Demands: demand,
    Series: {
      $: 'Start StepMs',
      Stable: versionSeries,
      Canary: versionSeries,
      Releases: 'At Kind Image',
    },
  }),
  task: fieldsOf<TaskObject>()({
    [STACK]: stackOfTask,
    $: `ID CreatedAt UpdatedAt Name Labels ServiceID NodeID Slot PlannedNodeID Replaces DesiredState
      CanaryID Volumes`,
    Version: 'Index',
    Spec: taskSpec,
    Status: {
      $: 'Timestamp State Reason Sidecar',
      Message: message,
      Err: message,
      ContainerStatus: {
        $: 'ContainerID PID ExitCode Ready RequestsCut',
        Sidecars: 'Name ContainerID ExitCode',
      },
      PortStatus: { Ports: port },
    },
    JobIteration: 'Index',
    NetworksAttachments: { $: 'Addresses', Network: attachedNetwork },
    GenericResources: resources.GenericResources,
    Warnings: message,
    Rejections: rejection,
  }),
  placement: { Summary: message, Rejections: rejection },
  job: fieldsOf<JobObject>()({
    [STACK]: stackOfStored('service'),
    $: 'ID Name',
    Cron: 'Schedule Timezone Suspended NextRun Error Warning',
    Runs: {
      $: 'Number State ScheduledAt StartedAt EndedAt',
      Message: message,
      Skipped: 'Until Count Partial',
    },
  }),
  jobRun: 'ID Number',
  secret: fieldsOf<ReturnType<typeof secretToApi>>()({
    [STACK]: stackOfStored('secret'),
    ...owned,
    $: 'ID CreatedAt UpdatedAt ServiceIDs',
    Spec: { $: 'Name Labels', Driver: driver, Templating: 'Name Options' },
  }),
  config: fieldsOf<ReturnType<typeof configToApi>>()({
    [STACK]: stackOfStored('config'),
    ...owned,
    $: 'ID CreatedAt UpdatedAt ServiceIDs',
    Spec: { $: 'Name Labels', Data: unless('deploy', omit), Templating: 'Name Options' },
  }),
  stack: fieldsOf<StackObject>()({
    [STACK]: ({ Name }: StackObject) => Name,
    $: 'Name State Revision UpdatedAt Pending Advice',
    Answers: 'Name Answer',
    Message: message,
    Services: {
      [STACK]: stackOfMember,
      $: 'Key Name ID State UpToDate Desired FailedTask CanaryID Sidecars',
      ExposedAnswer: message,
      CheckWarning: message,
      Message: message,
      Warning: message,
    },
  }),
  site: fieldsOf<Site>()({
    $: 'State HasStopped',
    Routes: { $: 'Name Answer Change', Problem: message },
  }),
  member: fieldsOf<StackMember>()({
    [STACK]: stackOfStored('service'),
    $: 'Key Name ID State UpToDate Desired FailedTask CanaryID Started Completed Serving Job Unplaced Sleeping OnDemand Sidecars',
    ExposedAnswer: message,
    CheckWarning: message,
    RestartRefusal: message,
    DependsOn: 'Key Condition Optional Restart',
    Message: message,
    Warning: message,
  }),
  limits: fieldsOf<StackLimitsObject>()({
    $: 'Stack',
    Limits: amounts,
    Use: amounts,
    Warnings: message,
  }),
  revision: fieldsOf<StackRevision>()({
    [STACK]: stackInUrl,
    $: 'Revision CreatedAt State RollbackOf',
    Message: message,
    Changes: change,
  }),
  revisionSpec: fieldsOf<RevisionSpec>()({
    [STACK]: stackInUrl,
    $: 'Revision Secrets Configs',
    Services: {
      [STACK]: stackOfMember,
      $: 'Key ID',
      Spec: serviceSpec,
      DependsOn: 'Key Condition Optional Restart',
      PreStart: taskSpec.ContainerSpec,
    },
    Networks: {
      $: 'Name Driver Options Labels Internal Attachable EnableIPv4 EnableIPv6',
      IPAM: { $: 'Driver Options', Config: 'Subnet IPRange Gateway AuxiliaryAddresses' },
    },
  }),
  change,
  plan: fieldsOf<StackPlan>()({
    [STACK]: stackInUrl,
    $: 'BaseRevision Revision RollbackOf',
    Changes: change,
    Unschedulable: { $: 'Service', Reason: message },
    Data: { $: 'Service Slots Source Target Outcome Nodes NodeCount', Note: message },
    ReplacedData: { $: 'Service Target Source', Message: message },
    Warnings: message,
  }),
} as const;

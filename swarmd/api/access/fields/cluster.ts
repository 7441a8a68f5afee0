// The fields of the swarm, its nodes and its diagnostics.

import type { Caller } from '../../../../common/api/access/roles.ts';
import type { DrainStatus } from '../../../../common/api/cluster/maintenance.ts';
import type { DashboardLogin } from '../../../../common/api/dashboard.ts';
import type { NodeObject, Swarm, SwarmInfo } from '../../../../common/api/docker/objects.ts';
import type { AlertObject } from '../../../../common/api/health/alerts.ts';
import type { TraceVerdict } from '../../../../common/api/health/diagnostics.ts';
import type { Diagnosis, Finding } from '../../../../common/api/health/findings.ts';
import type { Outcome } from '../../../../common/api/health/outcome.ts';
import type { NodeReading } from '../../../../common/api/health/usage.ts';
import type { versionToApi } from '../../convert/cluster/system.ts';
import type { eventToApi } from '../../events/event.ts';
import { stackOfTask } from './owning-stack.ts';
import { execCommand, hide, message, omit, unless, urlCredentials } from './rules.ts';
import { resources } from './specs.ts';
import { fieldsOf, type Reader, STACK } from './table.ts';
import { releases } from './workloads.ts';

const objectRef = 'type id name';
const problem = { what: message, advice: message };
const tlsInfo = 'TrustRoot CertIssuerSubject CertIssuerPublicKey';
const build = 'ApiVersion MinAPIVersion GitCommit GoVersion Os Arch KernelVersion BuildTime';
const usage = 'atSeconds cpuSeconds memoryBytes receivedBytes sentBytes readBytes writtenBytes';

const cluster = {
  $: 'ID CreatedAt UpdatedAt RootRotationInProgress DefaultAddrPool SubnetSize DataPathPort',
  Version: 'Index',
  TLSInfo: tlsInfo,
  Spec: {
    $: 'Name Labels',
    Orchestration: 'TaskHistoryRetentionLimit',
    Raft: 'SnapshotInterval KeepOldSnapshots LogEntriesForSlowFollowers ElectionTick HeartbeatTick',
    Dispatcher: 'HeartbeatPeriod',
    CAConfig: {
      $: 'NodeCertExpiry ForceRotate',
      ExternalCAs: { $: 'Protocol CACert', URL: urlCredentials, Options: hide },
    },
    TaskDefaults: { LogDriver: { $: 'Name', Options: hide } },
    EncryptionConfig: 'AutoLockManagers',
    DataPath: 'Filter Encryption',
  },
  DataPathStatus: { $: 'Filter Encryption', Waiting: { $: 'NodeID Reason', Message: message } },
} as const;

const finding = {
  [STACK]: ({ task }: Finding, reader: Reader) => stackOfTask({ ID: task?.id }, reader),
  $: 'kind severity cause isRepeat culprit actions serving graceMs since',
  object: objectRef,
  summary: message,
  details: message,
  advice: message,
  remedies: {
    $: 'action setting cost placeholder',
    command: message,
    deploy: { $: 'stack flags', edits: { $: 'path port', value: message } },
  },
  task: { $: 'id name node sidecar exitCode containerId', error: message },
  logs: unless('logs', omit),
  logsError: unless('logs', omit),
} as const;

export const CLUSTER_FIELDS = {
  caller: fieldsOf<Caller>()('Name Role Grants Stacks Via'),
  login: fieldsOf<DashboardLogin>()('Code URL'),
  version: fieldsOf<ReturnType<typeof versionToApi>>()({
    $: `Version ${build}`,
    Platform: 'Name',
    Components: { $: 'Name Version', Details: `Experimental ${build}` },
  }),
  info: {
    // `maskProxy` hides the credentials of the proxies from every role.
    $: `ID Name Labels Containers ContainersRunning ContainersPaused ContainersStopped Images
      ServerVersion SystemTime DockerRootDir KernelVersion OperatingSystem OSVersion OSType
      Architecture NCPU MemTotal MemoryLimit SwapLimit CpuCfsPeriod CpuCfsQuota CPUShares CPUSet
      KernelMemoryTCP PidsLimit IPv4Forwarding OomKillDisable CgroupDriver CgroupVersion NFd
      NGoroutines NEventsListener Driver DriverStatus LoggingDriver Plugins DefaultRuntime InitBinary
      ContainerdCommit RuncCommit InitCommit SecurityOptions IndexServerAddress HttpProxy HttpsProxy
      NoProxy Debug ExperimentalBuild LiveRestoreEnabled Isolation ProductLicense CDISpecDirs`,
    Runtimes: { '*': 'path runtimeType' },
    GenericResources: resources.GenericResources,
    RegistryConfig: urlCredentials,
    SystemStatus: message,
    Warnings: message,
    Swarm: fieldsOf<SwarmInfo>()({
      $: `NodeID NodeAddr LocalNodeState ControlAvailable VersionWarnings NodeVersion NodeFeatureLevel
        Nodes Managers FeatureLevel RequiredFeatureLevel`,
      RemoteManagers: 'NodeID Addr',
      Cluster: cluster,
      Error: message,
      Warnings: message,
    }),
  },
  swarm: fieldsOf<Swarm>()({ ...cluster, JoinTokens: hide }),
  node: fieldsOf<NodeObject>()({
    $: 'ID CreatedAt UpdatedAt',
    Version: 'Index',
    Spec: 'Name Labels Role Availability',
    Drain: 'MoveVolumes StartedAt',
    Description: {
      $: 'Hostname',
      Listeners: 'Name Protocol Port IP',
      TLSInfo: tlsInfo,
      Platform: 'Architecture OS',
      Resources: resources,
      Engine: { $: 'EngineVersion FeatureLevel Labels', Plugins: 'Type Name' },
    },
    Status: 'State Message Addr',
    ManagerStatus: 'Leader Reachability Addr',
  }),
  drain: fieldsOf<DrainStatus>()({
    $: 'State',
    Steps: { $: 'Name Action State', Message: message, Hint: message },
  }),
  event: fieldsOf<ReturnType<typeof eventToApi>>()({
    $: 'Type id from scope time timeNano',
    Action: execCommand,
    status: execCommand,
    Actor: { $: 'ID', Attributes: message },
  }),
  alert: fieldsOf<AlertObject>()({
    $: 'id kind status startedAt endedAt',
    object: objectRef,
    summary: message,
    advice: message,
  }),
  diagnosis: fieldsOf<Diagnosis>()({
    $: 'serving verdict stableAfterMs omitted',
    releases,
    parts: { $: 'verdict', object: objectRef },
    object: objectRef,
    status: message,
    checks: { $: 'name state', summary: message },
    findings: finding,
  }),
  outcome: fieldsOf<Outcome>()({
    $: 'state since',
    services: {
      $: 'id name isJob state reason graceMs stableInMs done total serving hasCrashed',
      message,
      cause: finding,
      warnings: finding,
      update: finding,
      cutRequests: finding,
    },
  }),
  usage: fieldsOf<{ nodes: NodeReading[] }>()({
    nodes: {
      $: 'id name',
      error: message,
      usage: {
        $: `${usage} cpus memorySizeBytes diskUsedBytes diskSizeBytes`,
        containers: {
          $: `${usage} id name memoryLimitBytes processes`,
          task: 'id slot serviceId service',
        },
      },
    },
  }),
  // A node's report has only probe results, and its fields depend on that node's release.
  doctor: { $: 'network', nodes: message, troubles: problem },
  trace: fieldsOf<TraceVerdict>()({
    $: 'from to reached',
    hops: { $: 'at isOk', what: message },
    causes: problem,
    notes: message,
  }),
} as const;

import type { DataPathStatus } from '../../../../common/api/cluster/data-path.ts';
import type * as Api from '../../../../common/api/docker/objects.ts';
import { FEATURE_LEVEL, VERSION } from '../../../../common/base/version.ts';
import { LOG_DRIVERS } from '../../../../common/docker/logs/log-config.ts';
import { maskProxy } from '../../../../common/net/proxy.ts';
import type { Cluster } from '../../../../proto/gen/swarm/objects.ts';
import type { Container } from '../../../../worker/index.ts';
import type { SwarmNodeState, SystemInfo } from '../../node-api.ts';
import { API_VERSION, ENGINE_VERSION, MIN_API_VERSION } from '../../versions.ts';
import { genericResourcesToApi, nonEmptyList } from '../common.ts';
import { clusterToApi } from './cluster.ts';

const GO_ARCHITECTURES: Readonly<Record<string, string>> = { x86_64: 'amd64', aarch64: 'arm64' };

/** GET /version; `runtime` is where Docker tells its version of Go. */
export function versionToApi(system: SystemInfo, runtime: string) {
  const arch = goArchitecture(system);
  const common = {
    ApiVersion: API_VERSION,
    MinAPIVersion: MIN_API_VERSION,
    GitCommit: system.gitCommit,
    GoVersion: runtime,
    Os: 'linux',
    Arch: arch,
    KernelVersion: system.kernelVersion,
    BuildTime: system.buildTime,
  };
  const component = (name: string, version: string, details: object) => ({
    Name: name,
    Version: version,
    Details: details,
  });
  return {
    Platform: { Name: `swarmd ${system.version}` },
    Components: [
      component('Engine', ENGINE_VERSION, { ...common, Experimental: 'false' }),
      component('swarmd', system.version, { GitCommit: system.gitCommit }),
      component('containerd', system.containerdVersion, {}),
      component('runc', system.runcVersion, {}),
    ],
    Version: ENGINE_VERSION,
    ...common,
  };
}

/** What GET /info adds to the facts of the machine. */
export interface InfoInputs {
  readonly system: SystemInfo;
  readonly containers: readonly Container[];
  readonly images: number;
  readonly swarm: Api.SwarmInfo;
  readonly warnings: readonly string[];
  /** Milliseconds since the epoch. */
  readonly now: number;
}

export function containerCounts(statuses: readonly string[]) {
  const count = (...wanted: string[]) => statuses.filter((one) => wanted.includes(one)).length;
  return {
    Containers: statuses.length,
    ContainersRunning: count('running', 'restarting'),
    ContainersPaused: count('paused'),
    ContainersStopped: count('created', 'exited', 'dead', 'removing'),
  };
}

/** GET /info. */
export function infoToApi({
  system,
  containers,
  images,
  swarm,
  warnings,
  now,
}: InfoInputs): Api.Info {
  return {
    ID: system.id,
    Name: system.hostname,
    ...containerCounts(containers.map(({ state }) => state.status)),
    Images: images,
    ServerVersion: ENGINE_VERSION,
    SystemTime: new Date(now).toISOString(),
    DockerRootDir: system.rootDir,
    Labels: system.labels,
    Swarm: swarm,
    ...machine(system),
    ...engine(system),
    Warnings: warnings.length > 0 ? warnings.map((warning) => `WARNING: ${warning}`) : null,
  };
}

function machine(system: SystemInfo) {
  return {
    KernelVersion: system.kernelVersion,
    OperatingSystem: system.operatingSystem,
    OSVersion: system.osVersion,
    OSType: 'linux',
    Architecture: system.architecture,
    NCPU: system.cpus,
    MemTotal: system.memoryBytes,
    MemoryLimit: true,
    SwapLimit: true,
    CpuCfsPeriod: true,
    CpuCfsQuota: true,
    CPUShares: true,
    CPUSet: true,
    KernelMemoryTCP: system.cgroupVersion === '1',
    PidsLimit: true,
    IPv4Forwarding: true,
    OomKillDisable: system.cgroupVersion === '1',
    CgroupDriver: system.cgroupDriver,
    CgroupVersion: system.cgroupVersion,
    NFd: 0,
    NGoroutines: 0,
    NEventsListener: 0,
  };
}

function engine(system: SystemInfo) {
  return {
    Driver: system.storageDriver,
    DriverStatus: [['driver-type', 'io.containerd.snapshotter.v1']],
    LoggingDriver: system.loggingDriver,
    Plugins: {
      Volume: ['local'],
      Network: ['bridge', 'host', 'null', 'overlay'],
      Authorization: null,
      Log: LOG_DRIVERS,
    },
    Runtimes: Object.fromEntries(
      [...system.ociRuntimes.configured].map(([name, { binary, shim }]) => [
        name,
        binary ? { path: binary } : { runtimeType: shim },
      ]),
    ),
    DefaultRuntime: system.ociRuntimes.defaultName,
    InitBinary: '',
    ContainerdCommit: commit(system.containerdVersion),
    RuncCommit: commit(system.runcVersion),
    InitCommit: commit(''),
    SecurityOptions: system.securityOptions,
    IndexServerAddress: 'https://index.docker.io/v1/',
    GenericResources:
      system.genericResources.length > 0 ? genericResourcesToApi(system.genericResources) : null,
    RegistryConfig: registryConfig(system),
    HttpProxy: maskProxy(system.proxy.httpProxy),
    HttpsProxy: maskProxy(system.proxy.httpsProxy),
    NoProxy: system.proxy.noProxy,
    Debug: false,
    ExperimentalBuild: false,
    LiveRestoreEnabled: true,
    Isolation: '',
    ProductLicense: '',
    CDISpecDirs: null,
  };
}

/** Any release will do, so that none is expected. */
function commit(id: string) {
  return { ID: id, Expected: id };
}

function registryConfig({ insecureRegistries: insecure, registryMirrors }: SystemInfo) {
  const mirrorsOf = (name: string) =>
    registryMirrors.filter(({ registry }) => registry === name).map(({ url }) => url);
  const config = (name: string) => {
    const Official = name === 'docker.io';
    const Secure = Official || !insecure.includes(name);
    return [name, { Name: name, Mirrors: mirrorsOf(name), Secure, Official }];
  };
  const hosts = insecure.filter((entry) => !entry.includes('/'));
  const mirrored = registryMirrors.map(({ registry }) => registry);
  return {
    IndexConfigs: Object.fromEntries(['docker.io', ...hosts, ...mirrored].map(config)),
    InsecureRegistryCIDRs: insecure.filter((entry) => entry.includes('/')),
    Mirrors: mirrored.includes('docker.io') ? mirrorsOf('docker.io') : null,
  };
}

/** What the managers' store says of the swarm's size. */
export interface SwarmFacts {
  readonly cluster: Cluster | undefined;
  readonly dataPath?: DataPathStatus | undefined;
  readonly nodes: number;
  readonly managers: number;
  readonly featureLevel: number;
  readonly requiredFeatureLevel: number;
}

/** `Info.Swarm`; `facts` are known while this node is a manager that serves. */
export function swarmInfoToApi(
  state: SwarmNodeState,
  facts: SwarmFacts | undefined,
  warnings: readonly string[] = [],
  versionWarnings: readonly string[] = [],
): Api.SwarmInfo {
  const managers = state.remoteManagers.map(({ nodeId, addr }) => ({ NodeID: nodeId, Addr: addr }));
  return {
    NodeID: state.nodeId,
    NodeAddr: state.nodeAddr,
    LocalNodeState: state.localNodeState,
    ControlAvailable: facts !== undefined,
    Error: state.error,
    RemoteManagers: managers.length > 0 ? managers : null,
    NodeVersion: VERSION,
    NodeFeatureLevel: FEATURE_LEVEL,
    ...nonEmptyList('VersionWarnings', versionWarnings),
    ...(facts
      ? {
          Nodes: facts.nodes,
          Managers: facts.managers,
          FeatureLevel: facts.featureLevel,
          RequiredFeatureLevel: facts.requiredFeatureLevel,
          ...(facts.cluster ? { Cluster: clusterToApi(facts.cluster, facts.dataPath) } : {}),
          ...(warnings.length > 0 ? { Warnings: warnings } : {}),
        }
      : {}),
  };
}

/** The header `Swarm` of `_ping`. */
export function swarmHeader(state: SwarmNodeState, serves: boolean): string {
  if (state.localNodeState !== 'active') return state.localNodeState;
  return serves ? 'active/manager' : 'active/worker';
}

/** As Go calls the machine's architecture. */
function goArchitecture({ architecture }: SystemInfo): string {
  return GO_ARCHITECTURES[architecture] ?? architecture;
}

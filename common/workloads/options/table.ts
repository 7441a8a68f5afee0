// Container options for which Docker's service spec has no field. They are stored as container
// labels, which the docker CLI and Portainer preserve when they update a service.
import { booleanOf } from '../../base/boolean.ts';
import {
  BLKIO_WEIGHT,
  CPU_PERIOD_US,
  CPU_QUOTA_MIN_US,
  checkCgroupParent,
} from '../../docker/containers/cgroup-options.ts';
import {
  DEVICES_LABEL,
  type DeviceMapping,
  type DeviceRequest,
  deviceConfig,
  deviceSource,
  gpuRequest,
  parseDeviceRule,
} from '../../docker/containers/devices.ts';
import { checkHostname } from '../../docker/containers/names.ts';
import { parseApiSocket } from './api-socket.ts';
import { hasPrivilegedHook, parseHooks, parseHookTimeout } from './hooks.ts';
import * as parse from './values.ts';

export const OPTION_LABEL_PREFIX = 'swarm.container.';

const THROTTLES = {
  'device-read-bps': 'BlkioDeviceReadBps',
  'device-write-bps': 'BlkioDeviceWriteBps',
  'device-read-iops': 'BlkioDeviceReadIOps',
  'device-write-iops': 'BlkioDeviceWriteIOps',
} as const;
type Throttle = keyof typeof THROTTLES;

/** The fields of a container that options set: `Domainname`, and part of `HostConfig`. */
export interface ContainerSettings
  extends Partial<Record<(typeof THROTTLES)[Throttle], { Path: string; Rate: number }[]>> {
  Annotations?: Record<string, string>;
  BlkioWeight?: number;
  BlkioWeightDevice?: { Path: string; Weight: number }[];
  CgroupnsMode?: string;
  CgroupParent?: string;
  CpuPeriod?: number;
  CpuQuota?: number;
  CpuShares?: number;
  CpusetCpus?: string;
  CpusetMems?: string;
  DeviceCgroupRules?: string[];
  DeviceRequests?: DeviceRequest[];
  Devices?: DeviceMapping[];
  Domainname?: string;
  IpcMode?: string;
  MaskedPaths?: string[];
  NetworkMode?: string;
  OomKillDisable?: boolean;
  PidMode?: string;
  Privileged?: boolean;
  ReadonlyPaths?: string[];
  Runtime?: string;
  SecurityOpt?: string[];
  ShmSize?: number;
  UTSMode?: string;
}

export interface ServiceOption {
  /** The value's syntax in help texts; absent for a boolean. */
  readonly syntax?: string;
  readonly summary: string;
  /** Defaults to the prefix and the option's name. */
  readonly label?: string;
  /** Present for a comma-separated list: what identifies an entry when it is replaced or removed. */
  readonly keyOf?: (entry: string) => string;
  /** Whether a value gives the task access to the host, or lifts a restriction that protects it. */
  readonly reachesHost: (value: string) => boolean;
  /** The effect of a value, or of one entry of a list. Throws SWM_INVALID_ARGUMENT. */
  readonly settings: (value: string) => ContainerSettings;
}

const CPU_SHARES = { min: 2, max: 262_144 };
/** The kernel's upper bound on a CFS quota. */
const CPU_QUOTA_US = { min: CPU_QUOTA_MIN_US, max: 2 ** 44 - 1 };
const IOPS = { min: 1, max: 2 ** 32 - 1 };

const always = () => true;
const never = () => false;
const ifTrue = (value: string) => booleanOf(value) !== false;
const ifHost = (value: string) => value === 'host';
const devicePath = (entry: string) => entry.replace(/:\d+(\.\d+)? ?([kmgtp]?i?b?)$/i, '');

/** By the name of the flag, which is that of `docker run` where it has one. */
const TABLE = {
  annotation: {
    syntax: 'key=value',
    summary: 'an annotation for the OCI runtime',
    keyOf: (entry) => entry.split('=', 1).join(),
    // Runtimes take configuration from annotations, such as systemd unit properties.
    reachesHost: always,
    settings: (entry) => ({ Annotations: parse.annotation(entry) }),
  },
  'api-socket': {
    syntax: 'role[:stack,…]',
    summary: 'an API socket at /var/run/docker.sock: viewer, operator, deployer or admin',
    // Every caller has a viewer's rights. Any other role could exceed those of the service's author.
    reachesHost: (value) => value !== 'viewer',
    // The agent and the managers read this option from the task, never from a container.
    settings(value) {
      parseApiSocket(value);
      return {};
    },
  },
  'blkio-weight': {
    syntax: 'weight',
    summary: 'relative block I/O weight, 10 to 1000',
    reachesHost: never,
    settings: (value) => ({ BlkioWeight: parse.integer(BLKIO_WEIGHT, value) }),
  },
  'blkio-weight-device': {
    syntax: 'path:weight',
    summary: 'a block I/O weight for one device',
    keyOf: devicePath,
    reachesHost: never,
    settings(entry) {
      const { path, value } = parse.deviceValue(entry);
      return { BlkioWeightDevice: [{ Path: path, Weight: parse.integer(BLKIO_WEIGHT, value) }] };
    },
  },
  'cgroup-parent': {
    syntax: 'cgroup',
    summary: 'parent cgroup: an absolute path or a systemd slice',
    reachesHost: always,
    settings(value) {
      checkCgroupParent(value);
      return { CgroupParent: value };
    },
  },
  cgroupns: namespace('cgroup', 'CgroupnsMode', ['host', 'private']),
  'cpu-period': {
    syntax: 'microseconds',
    summary: 'CFS period',
    reachesHost: never,
    settings: (value) => ({ CpuPeriod: parse.integer(CPU_PERIOD_US, value) }),
  },
  'cpu-quota': {
    syntax: 'microseconds',
    summary: 'CPU time per CFS period',
    reachesHost: never,
    settings: (value) => ({ CpuQuota: parse.integer(CPU_QUOTA_US, value) }),
  },
  'cpu-shares': {
    syntax: 'shares',
    summary: 'relative CPU weight, 2 to 262144',
    reachesHost: never,
    settings: (value) => ({ CpuShares: parse.integer(CPU_SHARES, value) }),
  },
  'cpuset-cpus': {
    syntax: 'list',
    summary: 'CPUs to run on, e.g. 0-2,7',
    reachesHost: never,
    settings: (value) => ({ CpusetCpus: parse.cpuset(value) }),
  },
  'cpuset-mems': {
    syntax: 'list',
    summary: 'NUMA nodes to allocate memory on, e.g. 0-1',
    reachesHost: never,
    settings: (value) => ({ CpusetMems: parse.cpuset(value) }),
  },
  device: {
    syntax: 'device',
    summary: 'a device: HOST[:CONTAINER][:rwm], or a CDI name such as vendor.com/gpu=0',
    label: DEVICES_LABEL,
    keyOf: deviceSource,
    reachesHost: always,
    settings: (entry) => deviceConfig([entry]),
  },
  'device-cgroup-rule': {
    syntax: 'rule',
    summary: 'a device cgroup rule, e.g. "c 188:* rw"',
    keyOf: (entry) => entry.split(' ', 2).join(' '),
    reachesHost: always,
    settings(entry) {
      parseDeviceRule(entry);
      return { DeviceCgroupRules: [entry] };
    },
  },
  'device-read-bps': throttle('device-read-bps', 'bytes read'),
  'device-read-iops': throttle('device-read-iops', 'read operations'),
  'device-write-bps': throttle('device-write-bps', 'bytes written'),
  'device-write-iops': throttle('device-write-iops', 'write operations'),
  domainname: {
    syntax: 'name',
    summary: 'NIS domain name of the containers',
    reachesHost: never,
    settings(value) {
      checkHostname(value);
      return { Domainname: value };
    },
  },
  gpus: {
    syntax: 'gpus',
    summary: 'GPUs that the tasks of a node share: all, a count, or device=ID[,ID…]',
    reachesHost: always,
    settings(value) {
      const request = gpuRequest(value);
      if (!request) throw parse.expected('all, a count, or device=ID[,ID…]', value, ['all']);
      return { DeviceRequests: [request] };
    },
  },
  ipc: namespace('IPC', 'IpcMode', ['host', 'private', 'shareable', 'none']),
  // `host` and `bridge` are networks that a service attaches to.
  'network-mode': {
    syntax: 'none',
    summary: 'give the containers only a loopback interface',
    reachesHost: never,
    settings: (value) => ({ NetworkMode: parse.oneOf(['none'], value) }),
  },
  'oom-kill-disable': {
    summary: 'disable the OOM killer (cgroup v1 only)',
    reachesHost: ifTrue,
    settings: (value) => ({ OomKillDisable: parse.boolean(value) }),
  },
  pid: namespace('PID', 'PidMode', ['host']),
  'post-start': hooks('after it starts, before it gets traffic'),
  'post-start-timeout': {
    syntax: 'duration',
    summary: 'timeout of all post-start hooks of a container (default: 2m)',
    reachesHost: never,
    settings(value) {
      parseHookTimeout(value);
      return {};
    },
  },
  'pre-stop': hooks('before its stop signal'),
  privileged: {
    summary: 'grant all Linux capabilities and access to host devices',
    reachesHost: ifTrue,
    settings: (value) => ({ Privileged: parse.boolean(value) }),
  },
  runtime: {
    syntax: 'name',
    summary: "OCI runtime, instead of the node's default",
    // The default may be a sandbox such as gVisor.
    reachesHost: always,
    settings: (value) => ({ Runtime: parse.runtimeName(value) }),
  },
  // The label has only the options that `Privileges` cannot express: see swarmctl/service/spec/security.ts.
  'security-opt': {
    syntax: 'option',
    summary:
      'a security option: no-new-privileges, seccomp=…, apparmor=…, label=disable, systempaths=unconfined or writable-cgroups',
    keyOf: (entry) => entry.split(/[=:]/, 1).join(),
    reachesHost: always,
    settings(entry) {
      if (entry === 'systempaths=unconfined') return { MaskedPaths: [], ReadonlyPaths: [] };
      if (/^(apparmor=.+|writable-cgroups=(true|false))$/.test(entry)) {
        return { SecurityOpt: [entry] };
      }
      const known = ['apparmor=PROFILE', 'systempaths=unconfined', 'writable-cgroups=true'];
      throw parse.expected(known.join(' or '), entry, known);
    },
  },
  'shm-size': {
    syntax: 'bytes',
    summary: 'size of /dev/shm, e.g. 256m (default: 64m)',
    reachesHost: never,
    settings: (value) => ({ ShmSize: parse.size(value) }),
  },
  uts: namespace('UTS', 'UTSMode', ['host']),
} satisfies Record<string, ServiceOption>;

export type ServiceOptionName = keyof typeof TABLE;
export const SERVICE_OPTIONS: Readonly<Record<ServiceOptionName, ServiceOption>> = TABLE;
export const SERVICE_OPTION_NAMES = Object.keys(TABLE) as readonly ServiceOptionName[];

function namespace(
  kind: string,
  field: 'CgroupnsMode' | 'IpcMode' | 'PidMode' | 'UTSMode',
  modes: readonly string[],
): ServiceOption {
  return {
    syntax: 'mode',
    summary: `${kind} namespace: ${modes.join(', ')}`,
    reachesHost: ifHost,
    settings: (value) => ({ [field]: parse.oneOf(modes, value) }),
  };
}

function hooks(when: string): ServiceOption {
  return {
    syntax: 'command',
    summary: `a shell command, or a JSON list of hooks, to run in each container ${when}`,
    reachesHost: hasPrivilegedHook,
    // The agent reads hooks from the task.
    settings(value) {
      parseHooks(value);
      return {};
    },
  };
}

function throttle(name: Throttle, what: string): ServiceOption {
  return {
    syntax: 'path:rate',
    summary: `a limit on ${what} per second for one device`,
    keyOf: devicePath,
    reachesHost: never,
    settings(entry) {
      const { path, value } = parse.deviceValue(entry);
      const Rate = name.endsWith('bps') ? parse.size(value) : parse.integer(IOPS, value);
      return { [THROTTLES[name]]: [{ Path: path, Rate }] };
    },
  };
}

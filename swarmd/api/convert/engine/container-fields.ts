import { invalid } from '../../../../common/base/errors.ts';
import type { ContainerConfig, EndpointSettings, HostConfig } from '../../../../worker/index.ts';
import {
  type Field,
  type Fields,
  flag,
  integer,
  integers,
  mapOf,
  object,
  objects,
  optionPairs,
  text,
  textLists,
  textMap,
  texts,
  unsigned,
  words,
} from '../json-fields.ts';

type Item<T> = NonNullable<T> extends readonly (infer I)[] ? I : never;
type Mount = Item<HostConfig['Mounts']>;
type Value<T> = NonNullable<T> extends Record<string, infer V> ? NonNullable<V> : never;

/** `ExposedPorts` and `Volumes`: only the names say something. */
const nameSet = mapOf<object>(() => ({}));

export const containerFields: Fields<ContainerConfig> = {
  ArgsEscaped: flag,
  AttachStderr: flag,
  AttachStdin: flag,
  AttachStdout: flag,
  Cmd: words,
  Domainname: text,
  Entrypoint: words,
  Env: texts,
  ExposedPorts: nameSet,
  Healthcheck: object({
    Interval: integer,
    Retries: integer,
    StartInterval: integer,
    StartPeriod: integer,
    Test: words,
    Timeout: integer,
  }),
  Hostname: text,
  Image: text,
  Labels: textMap,
  NetworkDisabled: flag,
  OnBuild: texts,
  OpenStdin: flag,
  Shell: texts,
  StdinOnce: flag,
  StopSignal: text,
  StopTimeout: integer,
  Tty: flag,
  User: text,
  Volumes: nameSet,
  WorkingDir: text,
};

const mountType: Field<Mount['Type']> = (json, name) => {
  const type = json.string(name);
  if (type === 'bind' || type === 'volume' || type === 'tmpfs' || type === 'image') return type;
  throw invalid(`invalid mount config for type "${type}": mount type unknown`);
};

const mountTarget: Field<string> = (json, name) => {
  const target = json.string(name);
  if (target !== '') return target;
  const type = json.string('Type');
  throw invalid(`invalid mount config for type "${type}": field Target must not be empty`);
};

const mountFields: Fields<Mount> = {
  BindOptions: object({
    CreateMountpoint: flag,
    NonRecursive: flag,
    Propagation: text,
    ReadOnlyForceRecursive: flag,
    ReadOnlyNonRecursive: flag,
  }),
  Consistency: text,
  ImageOptions: object({ Subpath: text }),
  ReadOnly: flag,
  Source: text,
  Target: mountTarget,
  TmpfsOptions: object({ Mode: unsigned(32), Options: optionPairs, SizeBytes: integer }),
  Type: mountType,
  VolumeOptions: object({
    DriverConfig: object({ Name: text, Options: textMap }),
    Labels: textMap,
    NoCopy: flag,
    Subpath: text,
  }),
};

const ulimitName: Field<string> = (json, name) => {
  const limit = json.string(name);
  return /^[a-z]+$/i.test(limit) ? limit : json.fail(name, 'a ulimit, e.g. nofile');
};

type SentBinding = Omit<Item<Value<HostConfig['PortBindings']>>, 'IfPresent'>;

const portBinding: Fields<SentBinding> = {
  HostIp: text,
  HostPort: (json, name) => {
    // Some clients send the number itself, and the engine refuses that too.
    const port = json.string(name);
    if (/^(\d{1,5}(-\d{1,5})?)?$/.test(port)) return port;
    throw invalid(`invalid port specification: "${port}"`);
  },
};

const portBindings: Field<SentBinding[]> = (json, port) => {
  if (/^\d{1,5}(\/(tcp|udp|sctp))?$/.test(port)) return objects(portBinding)(json, port);
  throw invalid(`invalid port specification: "${port}"`);
};

const weights = objects({ Path: text, Weight: unsigned(16) });
const rates = objects({ Path: text, Rate: integer });

export const hostFields: Fields<HostConfig> = {
  Annotations: textMap,
  AutoRemove: flag,
  Binds: texts,
  BlkioDeviceReadBps: rates,
  BlkioDeviceReadIOps: rates,
  BlkioDeviceWriteBps: rates,
  BlkioDeviceWriteIOps: rates,
  BlkioWeight: unsigned(16),
  BlkioWeightDevice: weights,
  CapAdd: words,
  CapDrop: words,
  Cgroup: text,
  CgroupParent: text,
  CgroupnsMode: text,
  ConsoleSize: integers,
  ContainerIDFile: text,
  CpuCount: integer,
  CpuPercent: integer,
  CpuPeriod: integer,
  CpuQuota: integer,
  CpuRealtimePeriod: integer,
  CpuRealtimeRuntime: integer,
  CpuShares: integer,
  CpusetCpus: text,
  CpusetMems: text,
  DeviceCgroupRules: texts,
  DeviceRequests: objects({
    Capabilities: textLists,
    Count: integer,
    DeviceIDs: texts,
    Driver: text,
    Options: textMap,
  }),
  Devices: objects({ CgroupPermissions: text, PathInContainer: text, PathOnHost: text }),
  Dns: texts,
  DnsOptions: texts,
  DnsSearch: texts,
  ExtraHosts: texts,
  GroupAdd: texts,
  Init: flag,
  IOMaximumBandwidth: integer,
  IOMaximumIOps: integer,
  IpcMode: text,
  Isolation: text,
  Links: texts,
  LogConfig: object({ Config: textMap, Type: text }),
  MaskedPaths: texts,
  Memory: integer,
  MemoryReservation: integer,
  MemorySwap: integer,
  MemorySwappiness: integer,
  Mounts: objects(mountFields),
  NanoCpus: integer,
  NetworkMode: text,
  OomKillDisable: flag,
  OomScoreAdj: integer,
  PidMode: text,
  PidsLimit: integer,
  PortBindings: mapOf(portBindings),
  Privileged: flag,
  PublishAllPorts: flag,
  ReadonlyPaths: texts,
  ReadonlyRootfs: flag,
  RestartPolicy: object({ MaximumRetryCount: integer, Name: text }),
  Runtime: text,
  SecurityOpt: texts,
  ShmSize: integer,
  StorageOpt: textMap,
  Sysctls: textMap,
  Tmpfs: textMap,
  Ulimits: objects({ Hard: integer, Name: ulimitName, Soft: integer }),
  Umask: unsigned(9),
  UTSMode: text,
  UsernsMode: text,
  VolumeDriver: text,
  VolumesFrom: texts,
};

export const endpointFields: Fields<EndpointSettings> = {
  Aliases: texts,
  DriverOpts: textMap,
  GwPriority: integer,
  IPAMConfig: object({ IPv4Address: text, IPv6Address: text, LinkLocalIPs: texts }),
  Links: texts,
  MacAddress: text,
};

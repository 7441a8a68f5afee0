import { CREATE, SERVICE, type Selection, UPDATE, within } from './claim.ts';

/** Routes that never succeed, whatever their fields. */
export const REFUSED_ROUTES = /\/plugins|\/attach\/ws$|\/search$|\/attestations$|^PUT \/volumes/;

export interface Refused {
  readonly fields: Selection;
  /** A value that asks for the feature. */
  readonly value: unknown;
  readonly message: RegExp;
}

export const REFUSED: readonly Refused[] = [
  { fields: { 'POST /build': '?outputs ?remote ?squash ?version' }, value: '2', message: /=2: / },
  {
    fields: {
      'POST /build/prune': '?keep-storage ?max-used-space ?min-free-space ?reserved-space',
    },
    value: '1',
    message: /can only be pruned entirely/,
  },
  {
    fields: { 'POST /volumes/create': 'ClusterVolumeSpec' },
    value: {},
    message: /cluster volumes/,
  },
  {
    fields: { 'POST /secrets/create': 'Driver' },
    value: { Name: 'vault' },
    message: /secret driver/,
  },
  { fields: { [SERVICE]: 'TaskTemplate.PluginSpec' }, value: {}, message: /plugin services/ },
  { fields: { [SERVICE]: 'TaskTemplate.Runtime' }, value: 'plugin', message: /plugin services/ },
  {
    fields: { [SERVICE]: 'TaskTemplate.NetworkAttachmentSpec' },
    value: {},
    message: /not allowed/,
  },
  {
    fields: { [SERVICE]: 'TaskTemplate.ContainerSpec.Mounts.ImageOptions' },
    value: { Subpath: 'a' },
    message: /mounts of type image/,
  },
  {
    fields: { [SERVICE]: 'TaskTemplate.ContainerSpec.Configs.Runtime' },
    value: {},
    message: /config/i,
  },
  {
    fields: { [CREATE]: within('HostConfig', 'Isolation UsernsMode') },
    value: 'other',
    message: /other/,
  },
];

export interface Dropped {
  readonly fields: Selection;
  /** A value that asks for the feature. */
  readonly value: unknown;
  readonly reason: string;
}

const NOT_UPDATED = 'it cannot change after the container is created';
const PRIVILEGES = 'TaskTemplate.ContainerSpec.Privileges';

/** Fields without effect of which the engine or the manager warns, beside `IGNORED_FIELDS`. */
export const DROPPED: readonly Dropped[] = [
  {
    fields: { 'POST /build': '?cachefrom' },
    value: '["base"]',
    reason: 'builds use the local cache of the node',
  },
  {
    fields: { [CREATE]: within('HostConfig', 'CpuRealtimePeriod CpuRealtimeRuntime') },
    value: 1_000,
    reason: 'containers get no real-time CPU budget',
  },
  {
    fields: { [CREATE]: 'HostConfig.StorageOpt' },
    value: { size: '1G' },
    reason: 'the root filesystem has no size limit',
  },
  {
    fields: {
      [UPDATE]:
        'CpuCount CpuPercent CpuRealtimePeriod CpuRealtimeRuntime IOMaximumBandwidth IOMaximumIOps MemorySwappiness',
    },
    value: 1,
    reason: NOT_UPDATED,
  },
  { fields: { [UPDATE]: 'Init OomKillDisable' }, value: true, reason: NOT_UPDATED },
  { fields: { [UPDATE]: 'CgroupParent' }, value: '/other', reason: NOT_UPDATED },
  { fields: { [UPDATE]: 'DeviceCgroupRules' }, value: ['c 1:3 r'], reason: NOT_UPDATED },
  {
    fields: {
      [UPDATE]:
        'BlkioDeviceReadBps BlkioDeviceReadIOps BlkioDeviceWriteBps BlkioDeviceWriteIOps BlkioWeightDevice DeviceRequests Devices Ulimits',
    },
    value: [{ Name: 'nofile' }],
    reason: NOT_UPDATED,
  },
  {
    fields: { [SERVICE]: 'TaskTemplate.ContainerSpec.Isolation' },
    value: 'hyperv',
    reason: 'it is for Windows containers',
  },
  {
    fields: { [SERVICE]: `${PRIVILEGES}.CredentialSpec` },
    value: { File: 'spec.json' },
    reason: 'it is for Windows containers',
  },
  {
    fields: { [SERVICE]: within(`${PRIVILEGES}.SELinuxContext`, 'Level Role Type User') },
    value: 'label',
    reason: 'nodes set no SELinux labels',
  },
];

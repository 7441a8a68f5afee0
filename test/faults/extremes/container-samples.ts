import { each, FIXTURE, type Fixtures, LABELS, type Sample } from './sample.ts';
import { HEALTH, LOG_OPTIONS, MOUNTS, SECOND, SYSCTLS, ULIMITS } from './service-samples.ts';

const FALSE = (names: string) => Object.fromEntries(names.split(' ').map((name) => [name, false]));
const RATES = [{ Path: '/dev/null', Rate: 1000 }];

export function configSamples({ image }: Fixtures): Sample[] {
  return each({
    ...FALSE(
      'ArgsEscaped AttachStderr AttachStdin AttachStdout NetworkDisabled OpenStdin StdinOnce Tty',
    ),
    Cmd: ['1000'],
    Domainname: 'domain.test',
    Entrypoint: ['sleep'],
    Env: ['KEY1000=value'],
    ExposedPorts: { '1000/tcp': {} },
    Healthcheck: HEALTH,
    Hostname: 'host',
    Image: image,
    Labels: LABELS,
    OnBuild: ['ENV KEY1000=value'],
    Shell: ['sh'],
    StopSignal: '9',
    StopTimeout: 1,
    User: '1:1',
    Volumes: { '/volume1000': {} },
    WorkingDir: '/tmp',
  });
}

/** `wrap` puts a field of HostConfig into a body. */
export function hostSamples(
  { image, address }: Fixtures,
  wrap: (fields: Record<string, unknown>) => Record<string, unknown>,
): Sample[] {
  const ImageOptions = { Subpath: '.' };
  const imageMount = { Type: 'image', Source: image, Target: '/image1000', ImageOptions };
  const fields = {
    ...FALSE('AutoRemove Init OomKillDisable Privileged PublishAllPorts ReadonlyRootfs'),
    Annotations: LABELS,
    Binds: ['volume:/volume1000:ro'],
    BlkioDeviceReadBps: RATES,
    BlkioDeviceReadIOps: RATES,
    BlkioDeviceWriteBps: RATES,
    BlkioDeviceWriteIOps: RATES,
    BlkioWeight: 100,
    BlkioWeightDevice: [{ Path: '/dev/null', Weight: 100 }],
    CapAdd: ['CHOWN'],
    CapDrop: ['KILL'],
    Cgroup: 'cgroup',
    CgroupnsMode: 'private',
    ConsoleSize: [24, 80],
    ContainerIDFile: '/run/id',
    CpuCount: 1,
    CpuPercent: 1,
    CpuPeriod: 50_000,
    CpuQuota: 50_000,
    CpuRealtimePeriod: 0,
    CpuRealtimeRuntime: 0,
    CpuShares: 512,
    CpusetCpus: '0-0',
    CpusetMems: '0-0',
    DeviceCgroupRules: ['c 1:1000 r'],
    DeviceRequests: [
      {
        Driver: 'cdi',
        Count: 0,
        DeviceIDs: ['a.test/b=c1000'],
        Capabilities: [['gpu']],
        Options: {},
      },
    ],
    Devices: [{ PathOnHost: '/dev/null', PathInContainer: '/dev/d1000', CgroupPermissions: 'r' }],
    Dns: [address],
    DnsOptions: ['ndots:1'],
    DnsSearch: ['d1000.test'],
    ExtraHosts: [`host1000:${address}`],
    GroupAdd: ['1000'],
    IOMaximumBandwidth: 0,
    IOMaximumIOps: 0,
    IpcMode: `container:${FIXTURE}`,
    Isolation: 'default',
    Links: [`${FIXTURE}:link1000`],
    LogConfig: { Type: 'json-file', Config: LOG_OPTIONS },
    MaskedPaths: ['/masked1000'],
    MemoryReservation: 2 ** 25,
    MemorySwappiness: 10,
    NanoCpus: SECOND / 2,
    NetworkMode: 'bridge',
    OomScoreAdj: 1,
    PidMode: `container:${FIXTURE}`,
    PidsLimit: 100,
    PortBindings: { '1000/tcp': [{ HostIp: '127.0.0.1', HostPort: '1000-1000' }] },
    ReadonlyPaths: ['/readonly1000'],
    RestartPolicy: { Name: 'on-failure', MaximumRetryCount: 1 },
    Runtime: 'runc',
    SecurityOpt: ['no-new-privileges=1'],
    ShmSize: 2 ** 20,
    StorageOpt: LABELS,
    Tmpfs: { '/tmpfs1000': 'size=1m' },
    Ulimits: ULIMITS,
    Umask: 0o022,
    UsernsMode: 'host',
    UTSMode: '',
    VolumeDriver: 'local',
    VolumesFrom: [FIXTURE],
  };
  return [
    ...each(fields, wrap),
    { body: wrap({ Memory: 2 ** 26, MemorySwap: -1 }) },
    { body: wrap({ CgroupParent: '/extremes' }), isInert: true },
    ...SYSCTLS.map((Sysctls) => ({ body: wrap({ Sysctls }) })),
    ...[...MOUNTS, imageMount].map((mount) => ({ body: wrap({ Mounts: [mount] }) })),
  ];
}

export const ENDPOINT = {
  Aliases: ['alias1000'],
  DriverOpts: LABELS,
  GwPriority: 1,
  IPAMConfig: { IPv4Address: '10.98.0.200', IPv6Address: '', LinkLocalIPs: ['fe80::1000'] },
  Links: [`${FIXTURE}:link1000`],
};
/** Apart from ENDPOINT, since overlays refuse it. */
export const MAC = { MacAddress: '02:00:00:00:00:10' };

export function containerSamples(fixtures: Fixtures): Sample[] {
  const context = { body: { HostConfig: { NetworkMode: FIXTURE } } };
  const rules = (kind: string) => ({ [`com.docker.swarm.${kind}`]: '["node!=absent"]' });
  return [
    { query: { name: 'subject', platform: 'linux' } },
    ...configSamples(fixtures),
    ...hostSamples(fixtures, (HostConfig) => ({ HostConfig })),
    { body: MAC },
    { body: { NetworkingConfig: { EndpointsConfig: { bridge: MAC } } } },
    { body: { NetworkingConfig: { EndpointsConfig: { [FIXTURE]: ENDPOINT } } }, context },
    { body: { NetworkingConfig: { EndpointsConfig: { absent1000: {} } } } },
    ...[
      { Env: ['constraint:node!=absent1000*'] },
      { Env: ['affinity:image!=absent1000*'] },
      { Labels: { ...rules('constraints'), ...rules('affinities') } },
    ].map((body) => ({ body, isForCluster: true })),
  ];
}

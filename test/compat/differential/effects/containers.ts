import {
  CGROUP,
  DEVICE_RULES,
  DEVICES,
  ENVIRONMENT,
  ETC,
  mounts,
  NETWORK,
  owners,
  prints,
  STATUS,
  tries,
  ULIMITS,
  values,
} from './facts.ts';
import {
  absent,
  create,
  discard,
  executed,
  inspect,
  post,
  probe,
  ran,
  remove,
  shell,
  started,
} from './steps.ts';

const MIB = 1 << 20;

const SYSCTLS = values(
  '/proc/sys/net/ipv4/ip_unprivileged_port_start /proc/sys/net/ipv4/ping_group_range',
  '/proc/sys/net/core/somaxconn /proc/sys/kernel/msgmax /proc/sys/kernel/domainname',
);

const bind = (Target: string, BindOptions: object) => ({
  Type: 'bind',
  Source: '/dev',
  Target,
  ReadOnly: true,
  BindOptions,
});

const LIMITS = {
  CpuShares: 512,
  CpuPeriod: 50_000,
  CpuQuota: 40_000,
  CpusetCpus: '0',
  CpusetMems: '0',
  Memory: 64 * MIB,
  MemoryReservation: 32 * MIB,
  MemorySwap: 96 * MIB,
  PidsLimit: 50,
};

/** What the process of a container finds. */
export const containerProbes = [
  probe(
    'the defaults',
    ran(
      {},
      ...[STATUS, ENVIRONMENT, ULIMITS, ETC, DEVICES, DEVICE_RULES, NETWORK, SYSCTLS, mounts('.')],
      owners('/ /etc/hosts /etc/hostname /etc/resolv.conf /.dockerenv /tmp /dev/shm'),
      values('/proc/self/oom_score_adj'),
      tries('/etc/mtab', '[ -e /etc/mtab ]'),
      CGROUP,
    ),
  ),
  probe(
    'the process settings',
    ran(
      {
        Entrypoint: ['env', 'VIA=entrypoint'],
        Env: ['A=1', 'EMPTY=', 'UNSET', 'A=2'],
        User: 'nobody:12',
        WorkingDir: '/new/dir',
        HostConfig: {
          GroupAdd: ['nogroup', '7'],
          OomScoreAdj: 300,
          Ulimits: [{ Name: 'nofile', Soft: 100, Hard: 200 }],
        },
      },
      ...[STATUS, ENVIRONMENT, ULIMITS, owners('/new .'), values('/proc/self/oom_score_adj')],
    ),
  ),
  probe(
    'a terminal',
    ran(
      { Tty: true, HostConfig: { ConsoleSize: [31, 97] } },
      ENVIRONMENT,
      prints('size', 'stty size'),
    ),
  ),
  probe(
    'limits',
    ran({ HostConfig: { ...LIMITS, MemorySwappiness: 10, OomKillDisable: true } }, CGROUP),
    ran({ HostConfig: { NanoCpus: 5e8, Memory: 64 * MIB } }, CGROUP),
  ),
  probe(
    'an update',
    started('probe', { HostConfig: { PidsLimit: 99 } }),
    post('/containers/probe/update', LIMITS),
    executed('probe', [CGROUP]),
    post('/containers/probe/update', { PidsLimit: -1, MemorySwap: -1, CpuQuota: -1 }),
    executed('probe', [CGROUP]),
    discard('probe'),
    started('probe'),
    post('/containers/probe/update', { NanoCpus: 7e8 }),
    executed('probe', [CGROUP]),
    discard('probe'),
  ),
  probe(
    'security options',
    ran(
      {
        HostConfig: {
          CapAdd: ['NET_ADMIN'],
          CapDrop: ['CHOWN'],
          SecurityOpt: ['no-new-privileges', 'seccomp=unconfined'],
          MaskedPaths: ['/proc/version'],
          ReadonlyPaths: ['/proc/fs'],
          ReadonlyRootfs: true,
          Sysctls: { 'net.core.somaxconn': '77', 'kernel.msgmax': '9000' },
        },
      },
      ...[STATUS, SYSCTLS, mounts('^/(proc|etc|$)')],
    ),
    ran({ HostConfig: { CapDrop: ['ALL'], CapAdd: ['KILL'] } }, STATUS),
    ran({ HostConfig: { Privileged: true } }, STATUS, DEVICE_RULES, mounts('^/(proc|sys)')),
  ),
  probe(
    'devices',
    ran(
      {
        HostConfig: {
          Devices: [
            { PathOnHost: '/dev/kmsg', PathInContainer: '/dev/log1', CgroupPermissions: 'm' },
          ],
          DeviceCgroupRules: ['c 240:* r'],
        },
      },
      ...[owners('/dev/log1'), DEVICE_RULES],
    ),
  ),
  probe(
    'names and DNS settings',
    ran(
      {
        Hostname: 'web',
        Domainname: 'example.org',
        HostConfig: {
          Dns: ['203.0.113.53'],
          DnsOptions: ['ndots:2'],
          DnsSearch: ['a.example', 'b.example'],
          ExtraHosts: ['db:203.0.113.1', 'six:2001:db8::1'],
        },
      },
      ...[ETC, SYSCTLS, prints('hostname', 'hostname')],
    ),
  ),
  probe(
    'tmpfs and bind mounts',
    ran(
      {
        HostConfig: {
          ShmSize: 8 * MIB,
          Tmpfs: { '/m/plain': '', '/m/exec': 'exec,size=1m,uid=5', '/www': '' },
          Binds: ['/run/probe/made:/m/made:ro'],
          Mounts: [
            { Type: 'tmpfs', Target: '/m/sized', TmpfsOptions: { SizeBytes: MIB, Mode: 0o750 } },
            {
              Type: 'bind',
              Source: '/run/probe/new',
              Target: '/m/new',
              BindOptions: { CreateMountpoint: true },
            },
            bind('/m/flat', { NonRecursive: true }),
            bind('/m/top', { ReadOnlyNonRecursive: true }),
            bind('/m/all', { ReadOnlyForceRecursive: true }),
          ],
        },
      },
      mounts('^/(dev/shm|www|m/(plain|exec|sized)|m/.*/pts)$'),
      owners('/m /m/plain /m/exec /m/sized /m/made /m/new /www'),
      ...['made', 'new'].map((name) => tries(`write ${name}`, `touch /m/${name}/a`)),
    ),
  ),
  probe(
    'volumes',
    post('/volumes/create', {
      Name: 'probe-tmpfs',
      Driver: 'local',
      DriverOpts: { type: 'tmpfs', device: 'tmpfs', o: 'size=2m,uid=9,noexec' },
      Labels: { probe: 'created' },
    }),
    started('owner', {
      Volumes: { '/tmp': {} },
      HostConfig: { VolumeDriver: 'local', Binds: ['probe-data:/www'] },
    }),
    executed('owner', ['touch /tmp/kept /www/cgi-bin/deep', owners('/tmp /www')]),
    ran(
      {
        HostConfig: {
          VolumesFrom: ['owner:ro'],
          Binds: ['probe-tmpfs:/m/tmpfs'],
          Mounts: [
            {
              Type: 'volume',
              Source: 'probe-data',
              Target: '/m/sub',
              VolumeOptions: { Subpath: 'cgi-bin' },
            },
            { Type: 'volume', Target: '/etc', VolumeOptions: { NoCopy: true } },
            {
              Type: 'volume',
              Source: 'probe-inline',
              Target: '/m/inline',
              VolumeOptions: {
                Labels: { probe: 'inline' },
                DriverConfig: {
                  Name: 'local',
                  Options: { type: 'tmpfs', device: 'tmpfs', o: 'size=3m' },
                },
              },
            },
          ],
        },
      },
      prints('file', 'find /tmp /www /m/sub /etc -type f | sort'),
      tries('write /tmp', 'touch /tmp/a'),
      mounts('^/m/(tmpfs|inline)'),
    ),
    inspect('/volumes/probe-inline', ['Labels']),
    inspect('/volumes', ['Volumes.probe-tmpfs.Name', 'Volumes.probe-inline.Name'], {
      filters: '{"label":["probe=created"]}',
    }),
    discard('owner'),
    ...['data', 'tmpfs', 'inline'].map((name) => remove(`/volumes/probe-${name}`)),
    { ...remove('/volumes/probe-data'), fails: true },
    remove('/volumes/probe-data', { force: '1' }),
  ),
  probe(
    'shared namespaces',
    started('owner', { HostConfig: { IpcMode: 'shareable' } }),
    executed('owner', ['touch /dev/shm/shared']),
    ran(
      {
        HostConfig: {
          PidMode: 'container:owner',
          IpcMode: 'container:owner',
          NetworkMode: 'container:owner',
          CgroupnsMode: 'private',
          UTSMode: 'host',
        },
      },
      ...['pid', 'ipc', 'net', 'uts', 'cgroup'].map((kind) =>
        tries(
          `shares ${kind}`,
          `[ $(readlink /proc/1/ns/${kind}) = $(readlink /proc/self/ns/${kind}) ]`,
        ),
      ),
      tries('own hostname', 'hostname | grep -E "^[0-9a-f]{12}$"'),
      prints('shm', 'ls /dev/shm'),
      prints('cgroup', 'cut -d: -f3 /proc/self/cgroup | sort -u'),
    ),
    discard('owner'),
  ),
  probe(
    'exec settings',
    started('probe', { Env: ['A=1'], User: '5', HostConfig: { GroupAdd: ['7'] } }),
    executed('probe', [STATUS, ENVIRONMENT]),
    executed('probe', [STATUS, ENVIRONMENT], {
      User: 'root',
      Privileged: true,
      Env: ['A=2'],
      WorkingDir: '/tmp',
    }),
    executed('probe', ['echo out=1; echo err=1 >&2'], { AttachStdout: false }),
    executed('probe', ['echo out=1; echo err=1 >&2'], { AttachStderr: false }),
    executed('probe', ['echo out=1'], {}, { Detach: true }),
    executed(
      'probe',
      [prints('size', 'stty size')],
      { Tty: true, ConsoleSize: [20, 70] },
      { Tty: true },
    ),
    executed(
      'probe',
      [prints('size', 'stty size')],
      { Tty: true },
      { Tty: true, ConsoleSize: [21, 71] },
    ),
    discard('probe'),
  ),
  probe(
    'fields that clients read back',
    create('probe', {
      Cmd: shell('true'),
      AttachStdin: true,
      AttachStdout: true,
      AttachStderr: true,
      Labels: { a: 'b' },
      HostConfig: { ContainerIDFile: '/tmp/id' },
    }),
    post('/containers/probe/rename', undefined, { name: 'renamed' }),
    absent('/containers/probe/json'),
    inspect('/containers/renamed/json', [
      ...['AttachStdin', 'AttachStdout', 'AttachStderr', 'Labels'].map((name) => `Config.${name}`),
      'HostConfig.ContainerIDFile',
    ]),
    discard('renamed'),
  ),
];

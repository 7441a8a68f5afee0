/** Small projects that together have every honoured key, each with a value that has an effect. */
const web = (keys: object, rest: object = {}) => ({
  services: { web: { image: 'web', ...keys } },
  ...rest,
});
const withDb = (keys: object, db: object = {}) => ({
  services: { web: { image: 'web', ...keys }, db: { image: 'db', ...db } },
});

const update = {
  parallelism: 2,
  delay: '1s',
  failure_action: 'continue',
  monitor: '2s',
  max_failure_ratio: 0.5,
  order: 'start-first',
};
const gpus = [
  { capabilities: ['gpu'], count: 1 },
  { capabilities: ['gpu'], device_ids: ['a.com/b=0'], driver: 'cdi' },
];
const throttle = [{ path: '/dev/a', rate: 1 }];
const reference = { source: 'one', target: '/one', uid: '1', gid: '2', mode: 0o400 };
const ulimits = { nofile: { soft: 1, hard: 9 } };
const resource = { name: 'other', labels: { a: 'b' } };
const files = {
  one: { ...resource, file: 'a.env', template_driver: 'golang' },
  two: { environment: 'A' },
  three: { external: { name: 'outside' } },
};

export const SAMPLE_TREE = {
  Dockerfile: 'FROM a',
  'sub/Dockerfile': 'FROM b',
  'sub/Other': 'FROM c',
  'a.env': 'A="quoted"',
  'base.yaml': 'services: { base: { user: a }, second: { user: b } }',
  'other-base.yaml': 'services: { base: { user: c } }',
  'other-part.yaml': 'services: { part: { image: other } }',
  'part.yaml': 'services: { part: { image: "part:1$TAG", build: . } }',
  'tag.env': 'TAG=2',
};

export const SAMPLES: readonly object[] = [
  web(
    {},
    {
      name: 'shop',
      include: [{ path: 'part.yaml', env_file: 'tag.env', project_directory: 'sub' }],
    },
  ),
  web({
    command: 'a',
    entrypoint: 'b',
    environment: { A: 'b' },
    working_dir: '/a',
    user: 'a',
    group_add: ['a'],
  }),
  web({
    hostname: 'a',
    labels: { a: 'b' },
    init: true,
    tty: true,
    stdin_open: true,
    read_only: true,
  }),
  web({
    stop_signal: 'INT',
    stop_grace_period: '1s',
    cap_add: ['CHOWN'],
    cap_drop: ['MKNOD'],
    oom_score_adj: 1,
  }),
  web({ sysctls: { 'net.a': '1' }, ulimits, logging: { driver: 'local', options: { a: 'b' } } }),
  web({ dns: ['192.0.2.1'], dns_opt: ['a'], dns_search: ['a'], extra_hosts: ['a=192.0.2.1'] }),
  web({
    env_file: [
      { path: 'a.env', format: 'raw' },
      { path: 'absent.env', required: false },
    ],
    label_file: ['a.env'],
  }),
  web({ extends: { file: 'base.yaml', service: 'base' } }),
  withDb({}, { profiles: ['debug'] }),
  web({
    healthcheck: {
      test: 'a',
      interval: '1s',
      timeout: '1s',
      retries: 1,
      start_period: '1s',
      start_interval: '1s',
    },
  }),
  web({ healthcheck: { disable: true }, restart: 'always', scale: 2, platform: 'linux/arm64' }),
  withDb({ depends_on: { db: { condition: 'service_healthy', required: false, restart: true } } }),
  ...['post_start', 'pre_stop'].map((key) =>
    web({
      [key]: [
        { command: 'a', user: 'c', privileged: true, working_dir: '/d', environment: { E: 'f' } },
      ],
    }),
  ),
  web({
    pre_start: [
      {
        command: 'a',
        image: 'b',
        user: 'c',
        privileged: true,
        working_dir: '/d',
        environment: { E: 'f' },
      },
    ],
  }),
  web({
    cpus: 1,
    mem_limit: '8m',
    pids_limit: 9,
    mem_reservation: '4m',
    memswap_limit: -1,
    mem_swappiness: 1,
  }),
  web({
    cpu_quota: 1000,
    cpu_period: 2000,
    cpu_shares: 2,
    cpuset: '0',
    security_opt: ['no-new-privileges'],
    gpus,
  }),
  web({ gpus: gpus.slice(1) }),
  web({ deploy: { resources: { reservations: { devices: gpus.slice(1) } } } }),
  web({
    privileged: true,
    shm_size: '1m',
    runtime: 'crun',
    annotations: { a: 'b' },
    domainname: 'a',
    oom_kill_disable: true,
  }),
  web({
    cgroup: 'host',
    cgroup_parent: '/a',
    uts: 'host',
    ipc: 'host',
    pid: 'host',
    device_cgroup_rules: ['c 1:1 r'],
  }),
  web({
    blkio_config: {
      weight: 10,
      weight_device: [{ path: '/dev/a', weight: 10 }],
      device_read_bps: throttle,
      device_read_iops: throttle,
      device_write_bps: throttle,
      device_write_iops: throttle,
    },
  }),
  web({ devices: [{ source: '/dev/a', target: '/dev/b', permissions: 'r' }] }),
  web({ secrets: [reference, 'two', 'three'] }, { secrets: files }),
  web(
    { configs: [reference, 'two', 'three', 'four'] },
    { configs: { ...files, four: { content: 'a' } } },
  ),
  web({
    ports: [
      { target: 1, published: '2', protocol: 'udp', host_ip: '192.0.2.1', mode: 'host', name: 'a' },
    ],
  }),
  withDb({ container_name: 'ab', links: ['db:b'], volumes_from: ['db'] }, { volumes: ['/data'] }),
  {
    services: { web: { image: 'web', networks: { a: {}, b: { priority: 1 } } } },
    networks: { a: {}, b: {} },
  },
  web({ network_mode: 'host', tmpfs: ['/run'] }),
  web({
    networks: {
      default: {
        aliases: ['a'],
        driver_opts: { a: 'b' },
        interface_name: 'a',
        ipv4_address: '10.0.0.9',
      },
    },
  }),
  web({
    volumes: [
      {
        type: 'bind',
        source: '/a',
        target: '/b',
        read_only: true,
        consistency: 'cached',
        bind: { propagation: 'shared', create_host_path: false, recursive: 'disabled' },
      },
    ],
  }),
  web({
    volumes: [
      { type: 'volume', target: '/a', volume: { labels: { a: 'b' }, nocopy: true, subpath: 'a' } },
    ],
  }),
  web({ volumes: [{ type: 'tmpfs', target: '/a', tmpfs: { size: 1024, mode: 0o700 } }] }),
  web({
    deploy: { mode: 'replicated-job', replicas: 2, endpoint_mode: 'dnsrr', labels: { a: 'b' } },
  }),
  web({ deploy: { update_config: update, rollback_config: update } }),
  web({
    deploy: { restart_policy: { condition: 'none', delay: '1s', max_attempts: 1, window: '1s' } },
  }),
  web({
    deploy: {
      placement: {
        constraints: ['a==b'],
        preferences: [{ spread: 'a' }],
        max_replicas_per_node: 1,
      },
    },
  }),
  web({
    deploy: {
      resources: {
        limits: { cpus: 1, memory: '8m', pids: 9 },
        reservations: { cpus: 1, memory: '8m', devices: gpus },
      },
    },
  }),
  web({
    deploy: {
      resources: {
        reservations: { generic_resources: [{ discrete_resource_spec: { kind: 'a', value: 1 } }] },
      },
    },
  }),
  web({
    build: {
      context: 'sub',
      args: { A: 'b' },
      labels: { a: 'b' },
      target: 'a',
      tags: ['a'],
      network: 'host',
    },
  }),
  web({
    build: {
      context: 'sub',
      dockerfile: 'Other',
      extra_hosts: ['a=192.0.2.1'],
      no_cache: true,
      cache_from: ['a'],
    },
  }),
  web(
    { build: { secrets: [{ source: 'one', target: 'id' }], additional_contexts: { a: 'sub' } } },
    { secrets: files },
  ),
  web({
    build: {
      dockerfile_inline: 'FROM a',
      pull: true,
      shm_size: '1m',
      ulimits,
      platforms: ['linux/arm64'],
    },
  }),
  web(
    { networks: ['a', 'b'] },
    {
      networks: {
        a: {
          ...resource,
          driver: 'bridge',
          driver_opts: { a: 'b' },
          internal: true,
          attachable: true,
          enable_ipv4: false,
          enable_ipv6: true,
        },
        b: { external: { name: 'outside' } },
      },
    },
  ),
  web(
    {},
    {
      networks: {
        default: {
          ipam: {
            driver: 'default',
            options: { a: 'b' },
            config: [
              {
                subnet: '10.0.0.0/24',
                ip_range: '10.0.0.0/25',
                gateway: '10.0.0.1',
                aux_addresses: { a: '10.0.0.2' },
              },
            ],
          },
        },
      },
    },
  ),
  web(
    { volumes: ['one:/a', 'two:/b'] },
    {
      volumes: {
        one: { ...resource, driver: 'local', driver_opts: { a: 'b' } },
        two: { external: { name: 'outside' } },
      },
    },
  ),
];

/** Other values for keys that cannot be left out. */
export const ALTERNATIVES: Readonly<Record<string, unknown>> = {
  'services.*.post_start[].command': 'other',
  'services.*.pre_stop[].command': 'other',
  'include[].path': 'other-part.yaml',
  'services.*.image': 'other',
  'services.*.env_file[].path': 'tag.env',
  'services.*.extends.service': 'second',
  'services.*.extends.file': 'other-base.yaml',
  'services.*.depends_on.*.condition': 'service_started',
  'services.*.ulimits.*.soft': 2,
  'services.*.ulimits.*.hard': 2,
  'services.*.build.secrets[].source': 'two',
  'services.*.build.ulimits.*.soft': 2,
  'services.*.build.ulimits.*.hard': 2,
  'services.*.devices[].source': '/dev/c',
  'services.*.blkio_config.weight_device[].weight': 20,
  ...Object.fromEntries(
    [
      'weight_device',
      'device_read_bps',
      'device_read_iops',
      'device_write_bps',
      'device_write_iops',
    ].flatMap((key) => [
      [`services.*.blkio_config.${key}[].path`, '/dev/b'],
      [`services.*.blkio_config.${key}[].rate`, 2],
    ]),
  ),
  'services.*.secrets[].source': 'two',
  'services.*.configs[].source': 'two',
  'services.*.ports[].target': 3,
  'services.*.volumes[].type': 'tmpfs',
  'services.*.volumes[].source': '/c',
  'services.*.volumes[].target': '/c',
  'secrets.*.file': 'tag.env',
  'secrets.*.environment': 'B',
  'configs.*.file': 'tag.env',
  'configs.*.environment': 'B',
  'configs.*.content': 'b',
};

/** Honoured keys that decide whether a project converts at all, each with a value that is refused. */
export const GATES: Readonly<Record<string, unknown>> = {
  'services.*.env_file[].required': true,
  'networks.*.driver': 'macvlan',
  'services.*.gpus[].driver': 'other',
  'services.*.deploy.resources.reservations.devices[].driver': 'other',
  'services.*.gpus[].capabilities': ['tpu'],
  'services.*.deploy.resources.reservations.devices[].capabilities': ['tpu'],
};

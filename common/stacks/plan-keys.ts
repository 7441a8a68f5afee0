// The Compose key of each field of a service spec. It has no imports, since every error message is checked against it.

export type Kind =
  | 'text'
  | 'image'
  | 'command'
  | 'test'
  | 'duration'
  | 'size'
  | 'cpus'
  | 'octal'
  | 'opaque'
  /** A JSON list of strings, compared by item. */
  | 'list'
  | 'hosts'
  | 'capabilities'
  /** The same, separated by commas. */
  | 'csv'
  | 'routes'
  /** The user's keys follow in the path. */
  | 'map'
  /** A list of objects: see `entries.ts`. */
  | 'entries';

export interface Rule {
  readonly key: string;
  readonly kind: Kind;
  /** The value that an absent field stands for. */
  readonly byDefault?: string | undefined;
}

/** By path, `KEY [KIND [DEFAULT]]`. */
type Table = Readonly<Record<string, string>>;

const CONTAINER: Table = {
  Image: 'image image',
  Labels: 'labels map',
  Command: 'entrypoint command',
  Args: 'command command',
  Hostname: 'hostname',
  Env: 'environment map',
  Dir: 'working_dir',
  User: 'user',
  Groups: 'group_add list',
  Init: 'init text false',
  Privileges: 'security_opt',
  'Privileges.CredentialSpec.Config': 'credential_spec.config',
  'Privileges.CredentialSpec.File': 'credential_spec.file',
  'Privileges.CredentialSpec.Registry': 'credential_spec.registry',
  'Privileges.SELinuxContext.Disable': 'security_opt.label:disable text false',
  'Privileges.SELinuxContext.User': 'security_opt.label:user',
  'Privileges.SELinuxContext.Role': 'security_opt.label:role',
  'Privileges.SELinuxContext.Type': 'security_opt.label:type',
  'Privileges.SELinuxContext.Level': 'security_opt.label:level',
  'Privileges.Seccomp.Mode': 'security_opt.seccomp text default',
  'Privileges.Seccomp.Profile': 'security_opt.seccomp.profile opaque',
  'Privileges.AppArmor.Mode': 'security_opt.apparmor text default',
  'Privileges.NoNewPrivileges': 'security_opt.no-new-privileges text false',
  StopSignal: 'stop_signal',
  TTY: 'tty text false',
  OpenStdin: 'stdin_open text false',
  ReadOnly: 'read_only text false',
  Mounts: 'volumes entries',
  StopGracePeriod: 'stop_grace_period duration 10s',
  Healthcheck: 'healthcheck',
  'Healthcheck.Test': 'healthcheck.test test',
  'Healthcheck.Interval': 'healthcheck.interval duration 0s',
  'Healthcheck.Timeout': 'healthcheck.timeout duration 0s',
  'Healthcheck.StartPeriod': 'healthcheck.start_period duration 0s',
  'Healthcheck.StartInterval': 'healthcheck.start_interval duration 0s',
  'Healthcheck.Retries': 'healthcheck.retries text 0',
  Hosts: 'extra_hosts hosts',
  'DNSConfig.Nameservers': 'dns list',
  'DNSConfig.Search': 'dns_search list',
  'DNSConfig.Options': 'dns_opt list',
  Secrets: 'secrets entries',
  Configs: 'configs entries',
  Isolation: 'isolation text default',
  Sysctls: 'sysctls map',
  CapabilityAdd: 'cap_add capabilities',
  CapabilityDrop: 'cap_drop capabilities',
  Ulimits: 'ulimits entries',
  OomScoreAdj: 'oom_score_adj text 0',
};

const RESOURCES: Table = {
  NanoCPUs: 'cpus cpus 0',
  MemoryBytes: 'memory size 0',
  Pids: 'pids text 0',
  GenericResources: 'generic_resources entries',
};

const UPDATE: Table = {
  Parallelism: 'parallelism text 1',
  Delay: 'delay duration 0s',
  FailureAction: 'failure_action text pause',
  Monitor: 'monitor duration 5s',
  MaxFailureRatio: 'max_failure_ratio text 0',
  Order: 'order',
};

const TASK: Table = {
  ...under('ContainerSpec', '', CONTAINER),
  ...under('Resources.Limits', 'deploy.resources.limits.', RESOURCES),
  ...under('Resources.Reservations', 'deploy.resources.reservations.', RESOURCES),
  // Compose's limit includes the memory, which a plan does not have unless it changes too.
  'Resources.SwapBytes': 'memswap_limit.swap size',
  'Resources.MemorySwappiness': 'mem_swappiness',
  ...under('RestartPolicy', 'deploy.restart_policy.', {
    Condition: 'condition text any',
    Delay: 'delay duration 5s',
    MaxAttempts: 'max_attempts text 0',
    Window: 'window duration 0s',
  }),
  ...under('Placement', 'deploy.placement.', {
    Constraints: 'constraints list',
    Preferences: 'preferences entries',
    MaxReplicas: 'max_replicas_per_node text 0',
  }),
  'Placement.Platforms': 'platform entries',
  Networks: 'networks entries',
  'LogDriver.Name': 'logging.driver',
  'LogDriver.Options': 'logging.options map',
  Runtime: 'runtime text container',
  Sidecars: 'sidecars',
};

const SERVICE: Table = {
  ...under('TaskTemplate', '', TASK),
  Name: 'name',
  Labels: 'deploy.labels map',
  'Mode.Replicated.Replicas': 'deploy.replicas',
  'Mode.ReplicatedJob.TotalCompletions': 'deploy.replicas',
  'Mode.ReplicatedJob.MaxConcurrent': 'deploy.max_concurrent',
  ...under('UpdateConfig', 'deploy.update_config.', UPDATE),
  ...under('RollbackConfig', 'deploy.rollback_config.', UPDATE),
  Networks: 'networks entries',
  'EndpointSpec.Mode': 'deploy.endpoint_mode text vip',
  'EndpointSpec.Ports': 'ports entries',
  State: 'state',
  RegistryAuth: 'registry_auth',
  // The fields of a sidecar, which is translated like a task.
  'TaskTemplate.Completion': 'completion text never',
  'TaskTemplate.AwaitsMain': 'depends_on.main text false',
  'TaskTemplate.Awaits': 'depends_on list',
};

/** The labels whose key is not their own name, as in `swarm.container.cpu-shares` and `cpu_shares`. */
const LABELS: Table = {
  'swarm.routes': 'x-routes routes',
  'swarm.canary': 'x-canary',
  'swarm.autoscale': 'x-autoscale',
  'swarm.rebalance': 'x-swarm.rebalance text manual',
  'swarm.dns.include-unready': 'x-swarm.dns_include_unready',
  'swarm.devices': 'devices csv',
  ...under('swarm.container', '', {
    annotation: 'annotations csv',
    'api-socket': 'x-swarm.api_socket',
    'blkio-weight': 'blkio_config.weight',
    'blkio-weight-device': 'blkio_config.weight_device csv',
    cgroupns: 'cgroup',
    'cpuset-cpus': 'cpuset',
    'device-cgroup-rule': 'device_cgroup_rules csv',
    'device-read-bps': 'blkio_config.device_read_bps csv',
    'device-read-iops': 'blkio_config.device_read_iops csv',
    'device-write-bps': 'blkio_config.device_write_bps csv',
    'device-write-iops': 'blkio_config.device_write_iops csv',
    'post-start-timeout': 'x-swarm.post_start_timeout',
    'security-opt': 'security_opt csv',
    'shm-size': 'shm_size size',
  }),
};

/** The settings of a volume, by their label without `swarm.volume.`. */
const VOLUME_POLICIES: Table = {
  standby: 'x-standby.every',
  backup: 'x-backup.target',
  policy: 'x-swarm.policy',
};

const API_PATH =
  /(?<![\w."'/-])(?:TaskTemplate|EndpointSpec|UpdateConfig|RollbackConfig|Mode)(?:\.[A-Z]\w*|\[[^\]\s]*\])+/g;

/** The rule of the longest known start of `path`, and the rest: `Labels.a.b` has the rest `.a.b`. */
export function findRule(path: string): { rule: Rule; rest: string } | undefined {
  const names = (/^[\w.]*/.exec(path)?.[0] ?? '').split('.', 5);
  for (; names.length > 0; names.pop()) {
    const rule = ruleIn(SERVICE, names.join('.'));
    if (rule) return { rule, rest: path.slice(names.join('.').length) };
  }
  return undefined;
}

/** For a label of a service or of its containers that stores a Compose key. */
export function labelRule(label: string, isOfService: boolean): Rule | undefined {
  const [, group, name = ''] = /^swarm\.(container|cron)\.(.+)$/.exec(label) ?? [];
  // On the other object, the label is only a label.
  if (isOfService !== /^swarm\.(routes|canary|autoscale|rebalance|cron\..*)$/.test(label))
    return undefined;
  const key = `${group === 'cron' ? 'x-swarm.cron.' : ''}${name.replaceAll('-', '_')}`;
  return ruleIn(LABELS, label) ?? (group ? { key, kind: 'text' } : undefined);
}

export function volumePolicyKey(setting: string): string {
  return ruleIn(VOLUME_POLICIES, setting)?.key ?? `x-${setting.replaceAll('-', '_')}`;
}

/** Replaces the paths of the API that a refusal quotes. */
export function withComposeKeys(message: string): string {
  return message.replace(API_PATH, (path) => {
    const found = findRule(path);
    if (!found) return path;
    const { rule, rest } = found;
    if (rule.kind === 'map') return rule.key + rest;
    return rule.key + rest.replace(/\[[^\]]*\]|\w+/g, (word) => snakeCase(word));
  });
}

export function ruleIn(table: Table, path: string): Rule | undefined {
  if (!Object.hasOwn(table, path)) return undefined;
  const [key = '', kind = 'text', byDefault] = (table[path] as string).split(' ');
  return { key, kind: kind as Kind, byDefault };
}

/** `TargetPort` becomes `target_port`. A subscript is the user's text, and stays. */
function snakeCase(word: string): string {
  return word.startsWith('[') ? word : word.replace(/(?<=[a-z])[A-Z]/g, '_$&').toLowerCase();
}

function under(parent: string, prefix: string, table: Table): Table {
  return Object.fromEntries(
    Object.entries(table).map(([path, row]) => [`${parent}.${path}`, prefix + row]),
  );
}

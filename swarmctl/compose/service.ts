/** A service of the resolved Compose model. */

import type { WrittenRoute } from './routes.ts';
import type { WrittenPolicy } from './service-policies.ts';
import type { Bytes, Extensible, Mapping, Nanoseconds, Variables } from './values.ts';
import type { VolumePolicies } from './volume-policies.ts';

/** `extends`, `env_file` and `label_file` are already applied to the other keys. */
export interface Service extends Extensible {
  annotations?: Mapping;
  attach?: boolean;
  blkio_config?: BlkioConfig;
  build?: Build;
  cap_add?: string[];
  cap_drop?: string[];
  cgroup?: 'host' | 'private';
  cgroup_parent?: string;
  /** An empty list clears the image's value. */
  command?: string[];
  configs?: FileReference[];
  container_name?: string;
  cpu_count?: number;
  cpu_percent?: number;
  cpu_period?: number;
  cpu_quota?: number;
  cpu_rt_period?: number;
  cpu_rt_runtime?: number;
  cpu_shares?: number;
  cpus?: number;
  cpuset?: string;
  credential_spec?: Extensible & { config?: string; file?: string; registry?: string };
  /** Includes what `links`, `volumes_from` and `service:` references imply. */
  depends_on?: Record<string, Dependency>;
  deploy?: Deploy;
  develop?: Extensible & { watch?: WatchRule[] };
  device_cgroup_rules?: string[];
  devices?: DeviceMapping[];
  dns?: string[];
  dns_opt?: string[];
  dns_search?: string[];
  domainname?: string;
  /** An empty list clears the image's value. */
  entrypoint?: string[];
  environment?: Variables;
  expose?: string[];
  external_links?: string[];
  /** `HOST=ADDRESS`, sorted. */
  extra_hosts?: string[];
  gpus?: DeviceRequest[];
  group_add?: string[];
  healthcheck?: Healthcheck;
  hostname?: string;
  image?: string;
  init?: boolean;
  ipc?: string;
  isolation?: string;
  labels?: Mapping;
  label_file?: string[];
  links?: string[];
  logging?: Extensible & { driver?: string; options?: Mapping };
  mac_address?: string;
  mem_limit?: Bytes;
  mem_reservation?: Bytes;
  mem_swappiness?: number;
  memswap_limit?: Bytes;
  models?: Record<string, (Extensible & { endpoint_var?: string; model_var?: string }) | null>;
  network_mode?: string;
  /** `{ default: null }` unless the service names networks, a `network_mode` or a `provider`. */
  networks?: Record<string, NetworkAttachment | null>;
  oom_kill_disable?: boolean;
  oom_score_adj?: number;
  pid?: string;
  pids_limit?: number;
  platform?: string;
  ports?: Port[];
  post_start?: Hook[];
  pre_start?: PreStartHook[];
  pre_stop?: Hook[];
  privileged?: boolean;
  profiles?: string[];
  provider?: Extensible & { type: string; options?: Record<string, string[]> };
  pull_policy?: string;
  pull_refresh_after?: string;
  read_only?: boolean;
  restart?: string;
  runtime?: string;
  scale?: number;
  secrets?: FileReference[];
  security_opt?: string[];
  shm_size?: Bytes;
  stdin_open?: boolean;
  stop_grace_period?: Nanoseconds;
  stop_signal?: string;
  storage_opt?: Mapping;
  sysctls?: Mapping;
  /** `PATH[:OPTIONS]` */
  tmpfs?: string[];
  tty?: boolean;
  ulimits?: Ulimits;
  use_api_socket?: boolean;
  user?: string;
  userns_mode?: string;
  uts?: string;
  volumes?: Mount[];
  volumes_from?: string[];
  working_dir?: string;
  'x-autoscale'?: WrittenPolicy;
  'x-canary'?: WrittenPolicy;
  'x-routes'?: WrittenRoute[];
}

export interface Build extends Extensible {
  /** An absolute path or a URL. */
  context: string;
  /** Relative to the context; absent with `dockerfile_inline`. */
  dockerfile?: string;
  dockerfile_inline?: string;
  additional_contexts?: Mapping;
  args?: Variables;
  cache_from?: string[];
  cache_to?: string[];
  entitlements?: string[];
  extra_hosts?: string[];
  isolation?: string;
  labels?: Mapping;
  network?: string;
  no_cache?: boolean;
  no_cache_filter?: string[];
  platforms?: string[];
  privileged?: boolean;
  provenance?: string;
  pull?: boolean;
  sbom?: string;
  secrets?: FileReference[];
  shm_size?: Bytes;
  /** `ID` or `ID=PATH` */
  ssh?: string[];
  tags?: string[];
  target?: string;
  ulimits?: Ulimits;
}

export interface Deploy extends Extensible {
  mode?: string;
  replicas?: number;
  endpoint_mode?: string;
  labels?: Mapping;
  update_config?: UpdateConfig;
  rollback_config?: UpdateConfig;
  resources?: Extensible & { limits?: ResourceLimits; reservations?: ResourceReservations };
  restart_policy?: RestartPolicy;
  placement?: Placement;
}

export interface UpdateConfig extends Extensible {
  parallelism?: number;
  delay?: Nanoseconds;
  failure_action?: string;
  monitor?: Nanoseconds;
  max_failure_ratio?: number;
  order?: 'start-first' | 'stop-first';
}

export interface ResourceLimits extends Extensible {
  cpus?: number;
  memory?: Bytes;
  pids?: number;
}

export interface ResourceReservations extends Extensible {
  cpus?: number;
  memory?: Bytes;
  generic_resources?: (Extensible & {
    discrete_resource_spec?: Extensible & { kind?: string; value?: number };
  })[];
  devices?: DeviceRequest[];
}

export interface RestartPolicy extends Extensible {
  condition?: string;
  delay?: Nanoseconds;
  max_attempts?: number;
  window?: Nanoseconds;
}

export interface Placement extends Extensible {
  constraints?: string[];
  preferences?: (Extensible & { spread?: string })[];
  max_replicas_per_node?: number;
}

export interface Dependency extends Extensible {
  condition: 'service_started' | 'service_healthy' | 'service_completed_successfully';
  /** If false, the service may be missing from `Project.services`. */
  required: boolean;
  restart?: boolean;
}

export interface Healthcheck extends Extensible {
  /** Starts with `CMD`, `CMD-SHELL` or `NONE`. */
  test?: string[];
  disable?: boolean;
  interval?: Nanoseconds;
  timeout?: Nanoseconds;
  retries?: number;
  start_period?: Nanoseconds;
  start_interval?: Nanoseconds;
}

export interface Port extends Extensible {
  target: number;
  /** A port, or a range to pick one from. */
  published?: string;
  host_ip?: string;
  protocol: string;
  mode: string;
  name?: string;
  app_protocol?: string;
}

export interface Mount extends Extensible, VolumePolicies {
  type: 'bind' | 'volume' | 'tmpfs' | 'cluster' | 'npipe' | 'image';
  /** An absolute path, or a key of `Project.volumes`; absent for an anonymous volume. */
  source?: string;
  /** The source of a bind mount was written relative to the project or to `~`. Not printed. */
  relative?: boolean;
  target: string;
  read_only?: boolean;
  consistency?: string;
  bind?: Extensible & {
    propagation?: string;
    /** Defaults to true where `bind` is present, as it is after the short form. */
    create_host_path?: boolean;
    recursive?: 'enabled' | 'disabled' | 'writable' | 'readonly';
    selinux?: 'z' | 'Z';
  };
  volume?: Extensible & { labels?: Mapping; nocopy?: boolean; subpath?: string };
  tmpfs?: Extensible & { size?: Bytes; mode?: number };
  image?: Extensible & { subpath?: string };
}

export interface FileReference extends Extensible {
  /** A key of `Project.secrets` or `Project.configs`. */
  source: string;
  /** May be relative. Defaults to `/run/secrets/SOURCE` for a service's secret only. */
  target?: string;
  uid?: string;
  gid?: string;
  mode?: number;
}

export interface NetworkAttachment extends Extensible {
  aliases?: string[];
  driver_opts?: Mapping;
  gw_priority?: number;
  interface_name?: string;
  ipv4_address?: string;
  ipv6_address?: string;
  link_local_ips?: string[];
  mac_address?: string;
  priority?: number;
}

export interface DeviceMapping extends Extensible {
  source: string;
  target?: string;
  permissions?: string;
}

export interface DeviceRequest extends Extensible {
  capabilities?: string[];
  /** -1 is all. */
  count?: number;
  device_ids?: string[];
  driver?: string;
  options?: Mapping;
}

/** A number is both the soft and the hard limit. */
export type Ulimits = Record<string, number | (Extensible & { soft: number; hard: number })>;

export interface Hook extends Extensible {
  command?: string[];
  user?: string;
  privileged?: boolean;
  working_dir?: string;
  environment?: Variables;
}

export interface PreStartHook extends Hook {
  image?: string;
  per_replica?: boolean;
}

export interface WatchRule extends Extensible {
  path: string;
  action: 'rebuild' | 'sync' | 'restart' | 'sync+restart' | 'sync+exec';
  target?: string;
  ignore?: string[];
  include?: string[];
  exec?: Hook;
  initial_sync?: boolean;
}

export interface BlkioConfig {
  weight?: number;
  weight_device?: { path?: string; weight?: number }[];
  device_read_bps?: BlkioLimit[];
  device_read_iops?: BlkioLimit[];
  device_write_bps?: BlkioLimit[];
  device_write_iops?: BlkioLimit[];
}

export interface BlkioLimit {
  path?: string;
  rate?: number;
}

/**
 * What happens to each key of the Compose specification. `check-keys.ts` warns and refuses by this
 * table, and docs/reference/compose-keys.md is generated from it.
 */

import { VERSION_IGNORED } from '../../compose/compose-error.ts';

export interface KeyRule {
  /** Any outcome but `honoured` covers the keys below it too. */
  readonly outcome: 'honoured' | 'ignored' | 'warning' | 'refused';
  /** Paths below the section, separated by spaces. `*` is any name, and `[]` any list entry. */
  readonly keys: string;
  /** The effect, or the message. */
  readonly text: string;
}

export interface KeySection {
  readonly title: string;
  readonly prefix: string;
  readonly rules: readonly KeyRule[];
}

const rule =
  (outcome: KeyRule['outcome']) =>
  (keys: string, text: string): KeyRule => ({ outcome, keys, text });
const honour = rule('honoured');
/** For a key whose absence the application cannot notice. */
const ignore = rule('ignored');
const warn = rule('warning');
const refuse = rule('refused');

/** `under('a', 'b c')` is `a.b a.c`. */
const under = (parent: string, keys: string): string => keys.replace(/\S+/g, `${parent}.$&`);

const UPDATE = 'parallelism delay failure_action monitor max_failure_ratio order';
const HOOK = 'command user privileged working_dir environment';
const GPU = 'capabilities count device_ids driver';
const FILE_REFERENCE = 'source target uid gid mode';
const THROTTLES = 'read_bps read_iops write_bps write_iops'.replace(
  /\S+/g,
  'device_$&[].path device_$&[].rate',
);
const WINDOWS = 'ignored: it applies to Windows containers';
const MODELS = 'there is no model runner: run the model server as a service';
const BUILDKIT = 'requires BuildKit: build and push the image with buildx, and remove `build`';

export const KEY_SECTIONS: readonly KeySection[] = [
  {
    title: 'Top level',
    prefix: '',
    rules: [
      honour('name', "the stack's name, unless the command gives one"),
      honour(under('include[]', 'path env_file project_directory'), 'adds another project'),
      warn('version', VERSION_IGNORED),
      refuse('models', MODELS),
    ],
  },
  {
    title: 'Services',
    prefix: 'services.*',
    rules: [
      honour(
        'image command entrypoint environment working_dir user group_add hostname labels init tty stdin_open read_only stop_signal stop_grace_period cap_add cap_drop sysctls oom_score_adj ulimits.*.soft ulimits.*.hard logging.driver logging.options dns dns_opt dns_search extra_hosts',
        'as in Compose',
      ),
      honour(
        `${under('env_file[]', 'path format required')} label_file extends.service extends.file profiles`,
        'applied when the project is loaded',
      ),
      honour(
        under('healthcheck', 'test disable interval timeout retries start_period start_interval'),
        'a task gets traffic once it is healthy, and is replaced when it is unhealthy',
      ),
      honour(
        under('depends_on.*', 'condition required restart'),
        'orders the deploy and restarts; the target of `service_completed_successfully` becomes a job',
      ),
      honour(
        under('pre_start[]', 'command image user privileged working_dir environment'),
        "runs once before the service's tasks are created or replaced",
      ),
      warn('pre_start[].per_replica', 'ignored: the step runs once for the whole service'),
      honour(
        under('post_start[]', HOOK),
        '[hooks](container-options.md#hooks) that run in each container before its task gets traffic',
      ),
      honour(under('pre_stop[]', HOOK), 'hooks that run after draining, before the stop signal'),
      honour('restart', 'the restart policy, unless `deploy.restart_policy` is set'),
      honour('scale', 'the number of replicas'),
      honour('platform', 'restricts the nodes, and is the platform of the build'),
      honour('cpus mem_limit pids_limit', 'resource limits'),
      honour('mem_reservation', 'memory that the scheduler reserves'),
      honour('memswap_limit mem_swappiness', 'swap settings'),
      honour(
        'privileged security_opt shm_size runtime annotations domainname cgroup cgroup_parent uts oom_kill_disable cpu_quota cpu_period cpu_shares cpuset',
        'the service option of the same meaning',
      ),
      honour('ipc pid', '`service:` and `container:` are refused'),
      honour(
        under('blkio_config', `weight weight_device[].path weight_device[].weight ${THROTTLES}`),
        "block I/O limits on the task's node",
      ),
      honour(
        `${under('devices[]', 'source target permissions')} device_cgroup_rules`,
        "devices of the task's node",
      ),
      honour(
        under('gpus[]', GPU),
        "GPUs of the task's node, shared by its tasks; select the nodes with a constraint",
      ),
      warn('gpus[].options', "ignored: the node's CDI spec configures the device"),
      warn('cpu_rt_period cpu_rt_runtime', 'ignored: tasks get no real-time CPU budget'),
      warn('storage_opt', "ignored: the container's file system has no quota"),
      warn('userns_mode', "ignored: tasks always run in their node's user namespace"),
      honour(
        `${under('secrets[]', FILE_REFERENCE)} ${under('configs[]', FILE_REFERENCE)}`,
        'read-only files',
      ),
      ignore('attach', 'a deploy does not follow logs'),
      ignore('develop', 'files are not watched; deploy again after a change'),
      warn(
        'pull_policy pull_refresh_after',
        'ignored: each deploy builds what has `build`, and nodes pull the images that they lack',
      ),
      warn('cpu_count cpu_percent credential_spec isolation', WINDOWS),
      refuse('use_api_socket', 'credentials are not passed on: use `x-swarm.api_socket` instead'),
      refuse('provider', 'provider plugins are not run: create the resource before the deploy'),
      refuse('models', MODELS),
    ],
  },
  {
    title: 'Service networking',
    prefix: 'services.*',
    rules: [
      honour(
        under('ports[]', 'target published protocol host_ip mode name'),
        'published on every node, unless `mode` is `host`',
      ),
      ignore('ports[].app_protocol', 'ports are balanced per connection'),
      ignore('expose', "all ports are open to the service's networks"),
      honour('container_name links', "an alias on the named service's networks"),
      warn('external_links', 'ignored: join the network of that service, and use its name'),
      honour(
        'network_mode',
        '`host`, `bridge`, `none`, a network, or `service:NAME` for a [sidecar](../guides/services.md#add-a-sidecar-or-a-hook); `container:` is refused',
      ),
      honour(under('networks.*', 'aliases driver_opts interface_name'), 'as in Compose'),
      honour('networks.*.ipv4_address', "the service's VIP"),
      warn(
        'networks.*.ipv6_address networks.*.link_local_ips',
        'ignored: the managers assign these addresses',
      ),
      warn('mac_address networks.*.mac_address', 'ignored: each task gets its own MAC address'),
      honour(
        'networks.*.priority',
        "chooses the network of `eth0` and of the hostname's first address, for new tasks",
      ),
      warn('networks.*.gw_priority', "ignored: egress uses the node's gateway network"),
    ],
  },
  {
    title: 'Service mounts',
    prefix: 'services.*',
    rules: [
      honour(
        under('volumes[]', 'type source target read_only consistency'),
        'volumes, tmpfs and bind mounts; the types `image`, `cluster` and `npipe` are refused',
      ),
      honour(
        under('volumes[].bind', 'propagation create_host_path recursive'),
        "apply to a path on the task's node",
      ),
      ignore('volumes[].bind.selinux', 'nodes set no SELinux labels'),
      honour(
        `${under('volumes[].volume', 'labels nocopy subpath')} ${under('volumes[].tmpfs', 'size mode')} tmpfs`,
        'as in Compose',
      ),
      refuse(
        'volumes[].image',
        "images cannot be mounted: copy the files into the service's image",
      ),
      honour('volumes_from', "copies the other service's `volumes`; `container:` is refused"),
    ],
  },
  {
    title: 'Deploy',
    prefix: 'services.*.deploy',
    rules: [
      honour('mode replicas endpoint_mode labels', 'as in `docker stack deploy`'),
      honour(
        `${under('update_config', UPDATE)} ${under('rollback_config', UPDATE)}`,
        'rolling updates',
      ),
      honour(under('restart_policy', 'condition delay max_attempts window'), 'the restart policy'),
      honour(
        under('placement', 'constraints preferences[].spread max_replicas_per_node'),
        'scheduling',
      ),
      honour(under('resources.limits', 'cpus memory pids'), 'resource limits'),
      honour(
        under(
          'resources.reservations',
          `cpus memory ${under('generic_resources[].discrete_resource_spec', 'kind value')}`,
        ),
        'resources that the scheduler reserves',
      ),
      honour(under('resources.reservations.devices[]', GPU), 'like `gpus`'),
      warn(
        'resources.reservations.devices[].options',
        "ignored: the node's CDI spec configures the device",
      ),
    ],
  },
  {
    title: 'Build',
    prefix: 'services.*.build',
    rules: [
      honour('context', 'a local directory; a URL is refused'),
      honour(
        'dockerfile dockerfile_inline args labels target tags network extra_hosts no_cache cache_from pull shm_size ulimits.*.soft ulimits.*.hard',
        'as in `swarmctl build`',
      ),
      honour('platforms', 'only the first is built, unless the service has `platform`'),
      warn('no_cache_filter', 'the cache is off for all stages'),
      warn('cache_to', 'ignored: the cache stays on the node that builds'),
      warn('provenance sbom', 'ignored: the image has no attestations'),
      warn('privileged entitlements', 'ignored: build steps run unprivileged'),
      warn('isolation', WINDOWS),
      honour(
        'secrets[].source secrets[].target',
        'a [build secret](../guides/images.md#use-a-secret-in-a-build) from `file` or `environment`; `target` is its ID',
      ),
      warn('secrets[].uid secrets[].gid secrets[].mode', 'ignored: set it in `RUN --mount`'),
      honour(
        'additional_contexts',
        'a directory, `docker-image://IMAGE` or `service:NAME`; a URL is refused',
      ),
      refuse('ssh', BUILDKIT),
    ],
  },
  {
    title: 'Networks',
    prefix: 'networks.*',
    rules: [
      honour(
        'name external.name labels driver_opts internal attachable enable_ipv4 enable_ipv6',
        'as in Compose',
      ),
      honour(
        'driver',
        '`bridge` becomes `overlay`, so that it spans nodes; other drivers are refused',
      ),
      honour(
        under(
          'ipam',
          `driver options ${under('config[]', 'subnet ip_range gateway aux_addresses')}`,
        ),
        'address assignment',
      ),
    ],
  },
  {
    title: 'Volumes',
    prefix: 'volumes.*',
    rules: [
      honour(
        'name external.name labels driver driver_opts',
        'created on the node of the first task that mounts it',
      ),
    ],
  },
  {
    title: 'Secrets',
    prefix: 'secrets.*',
    rules: [
      honour(
        'name external.name labels file environment template_driver',
        'changed data becomes a new version',
      ),
      refuse('driver driver_opts', 'secrets are stored in the swarm: use `file` or `environment`'),
    ],
  },
  {
    title: 'Configs',
    prefix: 'configs.*',
    rules: [
      honour(
        'name external.name labels file content environment template_driver',
        'changed data becomes a new version',
      ),
    ],
  },
];

/** Every rule by its full path, such as `services.*.ports[].target`. */
export const KEY_RULES: ReadonlyMap<string, KeyRule> = new Map(
  KEY_SECTIONS.flatMap(({ prefix, rules }) =>
    rules.flatMap((one) =>
      (prefix ? under(prefix, one.keys) : one.keys).split(' ').map((path) => [path, one] as const),
    ),
  ),
);

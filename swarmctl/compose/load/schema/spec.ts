/** The Compose specification: every key, its short forms, and how it merges and prints. */
import type { ModelPath } from '../../project.ts';
import { ROUTES_KEY } from '../../routes.ts';
import {
  child,
  errorAt,
  isList,
  itemsOf,
  pathText,
  type Tree,
  textAt,
  treeOf,
  withEntries,
} from '../tree.ts';
import {
  command,
  explicit,
  extraHosts,
  inheritedVariables,
  mapping,
  oneOrSet,
  options,
  settings,
  stringSet,
  strings,
  textSet,
} from './collections.ts';
import { routes } from './routes.ts';
import {
  absolutePath,
  boolean,
  bytes,
  count,
  decimal,
  duration,
  hostPath,
  integer,
  integerIn,
  matching,
  oneOf,
  string,
  text,
} from './scalars.ts';
import { list, map, type ObjectSchema, object, type Schema, type Scope } from './schema.ts';
import { servicePolicies } from './service-policies.ts';
import { expandDevice, expandExternal, fromList, fromString, oneOrMany } from './short-forms.ts';
import * as parts from './spec-parts.ts';
import { volumePolicies } from './volume-policies.ts';

/** Names with optional settings, or a list of the names alone. */
function attachments(fields: ObjectSchema['fields']): Schema {
  return map(object(fields, { isNullable: true }), {
    hasNames: true,
    expand: fromList((name) => [name, null]),
    expected: 'a list or a mapping',
  });
}

const dependsOn = map(
  object(
    {
      condition: oneOf('service_started', 'service_healthy', 'service_completed_successfully'),
      restart: boolean,
      required: explicit(boolean),
    },
    { required: ['condition'], defaults: { required: true } },
  ),
  {
    hasNames: true,
    expand: fromList((name) => [name, { condition: 'service_started', required: true }]),
    expected: 'a list or a mapping',
  },
);

const envFiles = list(
  object(
    { path: hostPath, format: oneOf('raw'), required: boolean },
    { expand: fromString((path) => ({ path })), required: ['path'], defaults: { required: true } },
  ),
  { expand: oneOrMany, identity: (file) => textAt(file, 'path') ?? '' },
);

const paths = list(hostPath, { expand: oneOrMany, expected: 'a path or a list' });

const EXTENDS = object(
  { service: string, file: hostPath },
  { expand: fromString((service) => ({ service })), required: ['service'] },
);

const logging = object(
  { driver: string, options },
  {
    // Options belong to their driver.
    replaces: (...both) => {
      const [before, after] = both.map((tree) => textAt(tree, 'driver'));
      return before !== undefined && after !== undefined && before !== after;
    },
  },
);

const secretTarget = (secret: Tree) => `/run/secrets/${textAt(secret, 'source')}`;
const asList = (tree: Tree) => (isList(tree.value) ? tree : { at: tree.at, value: [tree] });

export const SERVICE = object({
  annotations: mapping,
  attach: explicit(boolean),
  blkio_config: parts.blkioConfig,
  build: parts.build,
  cap_add: stringSet,
  cap_drop: stringSet,
  cgroup: oneOf('host', 'private'),
  cgroup_parent: string,
  command,
  configs: list(parts.fileReference, {
    identity: (config) => textAt(config, 'target') ?? `/${textAt(config, 'source')}`,
  }),
  container_name: matching(/[a-z\d][\w.-]/i, 'a container name of at least two characters'),
  cpu_count: count,
  cpu_percent: decimal,
  cpu_period: integer,
  cpu_quota: integer,
  cpu_rt_period: integer,
  cpu_rt_runtime: integer,
  cpu_shares: integer,
  cpus: decimal,
  cpuset: string,
  credential_spec: object({ config: string, file: string, registry: string }),
  depends_on: dependsOn,
  deploy: parts.deploy,
  develop: parts.develop,
  device_cgroup_rules: stringSet,
  devices: list(
    object(
      { source: string, target: string, permissions: string },
      { expand: expandDevice, required: ['source'] },
    ),
    { identity: (device) => textAt(device, 'target') ?? textAt(device, 'source') ?? '' },
  ),
  dns: {
    ...oneOrSet,
    complete: (tree) => ({ at: tree.at, value: itemsOf(tree).filter(({ value }) => value !== '') }),
  },
  dns_opt: settings,
  dns_search: oneOrSet,
  domainname: string,
  entrypoint: command,
  env_file: envFiles,
  environment: inheritedVariables,
  expose: textSet,
  extends: EXTENDS,
  external_links: stringSet,
  extra_hosts: extraHosts,
  gpus: list(parts.deviceRequest, {
    expand: fromString((word, fail) => (word === 'all' ? [{}] : fail('must be "all" or a list'))),
  }),
  group_add: textSet,
  healthcheck: parts.healthcheck,
  hostname: string,
  image: string,
  init: explicit(boolean),
  ipc: string,
  isolation: string,
  label_file: paths,
  labels: mapping,
  links: stringSet,
  logging,
  mac_address: string,
  mem_limit: bytes,
  mem_reservation: bytes,
  mem_swappiness: bytes,
  memswap_limit: bytes,
  models: attachments({ endpoint_var: string, model_var: string }),
  network_mode: string,
  networks: attachments({
    aliases: stringSet,
    driver_opts: options,
    gw_priority: integer,
    interface_name: string,
    ipv4_address: string,
    ipv6_address: string,
    link_local_ips: stringSet,
    mac_address: string,
    priority: integer,
  }),
  oom_kill_disable: boolean,
  oom_score_adj: integerIn(-1_000, 1_000, 'an integer from -1000 to 1000'),
  pid: { ...string, isNullable: true },
  pids_limit: integer,
  platform: string,
  ports: parts.ports,
  post_start: list(parts.hook),
  pre_start: list(parts.preStartHook),
  pre_stop: list(parts.hook),
  privileged: boolean,
  profiles: stringSet,
  provider: object(
    { type: string, options: map(list(text, { expand: asList })) },
    { required: ['type'] },
  ),
  pull_policy: matching(
    /^(?:always|never|build|if_not_present|missing|refresh|daily|weekly|every_(?:\d+[wdhms])+)$/,
    'one of always, never, missing, build, daily, weekly, every_DURATION',
  ),
  pull_refresh_after: string,
  read_only: boolean,
  restart: string,
  runtime: string,
  scale: explicit(count),
  secrets: list(
    {
      ...parts.fileReference,
      complete: (secret) => parts.withDefault(secret, 'target', secretTarget(secret)),
    },
    { identity: (secret) => textAt(secret, 'target') ?? secretTarget(secret) },
  ),
  security_opt: stringSet,
  shm_size: bytes,
  stdin_open: boolean,
  stop_grace_period: explicit(duration),
  stop_signal: string,
  storage_opt: options,
  sysctls: mapping,
  tmpfs: { ...settings, expand: oneOrMany, expected: 'a string or a list' },
  tty: boolean,
  ulimits: parts.ulimits,
  use_api_socket: boolean,
  user: string,
  userns_mode: string,
  uts: string,
  volumes: parts.mounts,
  volumes_from: stringSet,
  working_dir: string,
  [ROUTES_KEY]: routes,
  ...servicePolicies,
});

function resources(fields: ObjectSchema['fields'], complete?: Schema['complete']): Schema {
  const common = { name: string, external: boolean, labels: mapping };
  const resource = object(
    { ...common, ...fields },
    { expand: expandExternal, isNullable: true, complete },
  );
  return map(resource, { hasNames: true });
}

const ipamPool = object({
  subnet: string,
  ip_range: string,
  gateway: string,
  aux_addresses: options,
});

const ipam = object(
  {
    driver: string,
    config: list(ipamPool, { identity: (pool) => textAt(pool, 'subnet') ?? '', mergesItems: true }),
    options,
  },
  { printsAbsent: {} },
);

function completeVolume(volume: Tree, scope: Scope, path: ModelPath): Tree {
  const defining = ['driver', 'driver_opts', 'labels'].find((key) => child(volume, key));
  if (defining && child(volume, 'external')?.value === true) {
    throw errorAt(volume.at, `${pathText(path)} is external, so it cannot have "${defining}"`);
  }
  const opts = child(volume, 'driver_opts');
  const device = textAt(opts, 'device');
  const isBind = textAt(volume, 'driver') === 'local' && textAt(opts, 'o') === 'bind';
  if (!opts || !isBind || device === undefined) return volume;
  const resolved = withEntries(opts, [['device', treeOf(absolutePath(device, scope), opts.at)]]);
  return withEntries(volume, [['driver_opts', resolved]]);
}

function needsOneOf(...sources: string[]): Schema['complete'] {
  return (tree, _scope, path) => {
    const given = sources.filter((key) => child(tree, key)).length;
    const isProvided = child(tree, 'external')?.value === true || child(tree, 'driver');
    if (given === 1 || (given === 0 && isProvided)) return tree;
    throw errorAt(tree.at, `${pathText(path)} needs exactly one of ${sources.join(', ')}`);
  };
}

const fileSources = { file: hostPath, environment: string, template_driver: string };
const driver = { driver: string, driver_opts: options };

export const PROJECT = object({
  version: text,
  name: string,
  include: list(
    object(
      { path: paths, env_file: paths, project_directory: hostPath },
      { expand: fromString((path) => ({ path })), required: ['path'] },
    ),
  ),
  services: map(SERVICE, { hasNames: true, printsZero: true }),
  networks: resources({
    ...driver,
    ipam,
    internal: boolean,
    attachable: boolean,
    enable_ipv4: explicit(boolean),
    enable_ipv6: explicit(boolean),
  }),
  volumes: resources({ ...driver, ...volumePolicies }, completeVolume),
  secrets: resources({ ...fileSources, ...driver }, needsOneOf('file', 'environment')),
  configs: resources(
    { ...fileSources, content: string },
    needsOneOf('file', 'environment', 'content'),
  ),
  models: map(
    object(
      { name: string, model: string, context_size: integer, runtime_flags: strings },
      { required: ['model'] },
    ),
    { hasNames: true, print: (models: object, format) => (format === 'json' ? undefined : models) },
  ),
});

/** The schema of the larger sections of a service. */

import { capitalize } from '../../../../common/base/text.ts';
import { cleanPath } from '../../../../common/data/names.ts';
import { PORT_MAX } from '../../../../common/net/port.ts';
import type { BlkioLimit, ModelPath } from '../../project.ts';
import {
  child,
  errorAt,
  isMapping,
  pathText,
  type Tree,
  textAt,
  treeOf,
  withEntries,
} from '../tree.ts';
import {
  always,
  assignments,
  command,
  explicit,
  extraHosts,
  inheritedVariables,
  mapping,
  oneOrSet,
  stringSet,
  strings,
  variables,
} from './collections.ts';
import {
  absolutePath,
  boolean,
  buildContext,
  bytes,
  count,
  decimal,
  duration,
  fileMode,
  hostPath,
  integer,
  integerIn,
  ipAddress,
  oneOf,
  string,
  text,
} from './scalars.ts';
import { type Format, list, map, object, type Schema, type Scope } from './schema.ts';
import { expandMount, expandPorts, fromString, splitAssignment } from './short-forms.ts';
import { volumePolicies } from './volume-policies.ts';

export function withDefault(tree: Tree, key: string, value: unknown): Tree {
  return child(tree, key) ? tree : withEntries(tree, [[key, treeOf(value, tree.at)]]);
}

export const fileReference = object(
  {
    source: string,
    target: string,
    uid: text,
    gid: text,
    mode: explicit({ ...fileMode, print: (mode: number) => `0${mode.toString(8)}` }),
  },
  {
    expand: fromString((source) => ({ source })),
    expected: 'a name or a mapping',
    required: ['source'],
  },
);

const ulimit = object(
  { soft: explicit(integer), hard: explicit(integer) },
  { required: ['soft', 'hard'] },
);

/** Compose's JSON prints a limit of 0 as `{}`. */
function withoutZerosInJson(limit: number | object, format: Format): unknown {
  if (format === 'yaml') return limit;
  if (typeof limit === 'number') return limit || {};
  return Object.fromEntries(Object.entries(limit).filter(([, value]) => value !== 0));
}

export const ulimits = map({
  ...integer,
  expected: 'an integer, or "soft" and "hard"',
  orMapping: ulimit,
  print: withoutZerosInJson,
});

/** `ID` or `ID=PATH`, also written as a mapping. */
const sshKeys = list(
  {
    ...string,
    expected: '"default" or ID=PATH',
    parse: (value, scope) => {
      const [id, path] = splitAssignment(`${value}`);
      if (path === null) return id === 'default' ? id : undefined;
      return `${id}=${absolutePath(path, scope)}`;
    },
  },
  {
    identity: ({ value }) => splitAssignment(`${value}`)[0],
    expand: (tree) => {
      if (!isMapping(tree.value)) return tree;
      const keys = [...tree.value].map(([id, { value }]) => (value ? `${id}=${value}` : id));
      return treeOf(keys, tree.at);
    },
  },
);

export const build = object(
  {
    context: buildContext,
    dockerfile: string,
    dockerfile_inline: string,
    additional_contexts: map(buildContext, assignments),
    args: inheritedVariables,
    cache_from: strings,
    cache_to: strings,
    entitlements: strings,
    extra_hosts: extraHosts,
    isolation: string,
    labels: mapping,
    network: string,
    no_cache: boolean,
    no_cache_filter: oneOrSet,
    platforms: strings,
    privileged: boolean,
    provenance: text,
    pull: boolean,
    sbom: text,
    secrets: list(fileReference),
    shm_size: bytes,
    ssh: sshKeys,
    tags: stringSet,
    target: string,
    ulimits,
  },
  {
    expand: fromString((context) => ({ context })),
    expected: 'a path or a mapping',
    complete: (tree, { directory }) => withDefault(tree, 'context', directory),
  },
);

export const deviceRequest = object(
  {
    capabilities: stringSet,
    count: {
      ...integer,
      expected: 'an integer or "all"',
      parse: (value, ...rest) => (/^all$/i.test(`${value}`) ? -1 : integer.parse(value, ...rest)),
    },
    device_ids: stringSet,
    driver: string,
    options: mapping,
  },
  { complete: completeDeviceRequest },
);

function completeDeviceRequest(tree: Tree, _scope: Scope, path: ModelPath): Tree {
  if (!child(tree, 'device_ids')) return withDefault(tree, 'count', -1);
  if (!child(tree, 'count')) return tree;
  throw errorAt(tree.at, `${pathText(path)} has both "count" and "device_ids"; keep one`);
}

const updateConfig = object({
  parallelism: explicit(count),
  delay: duration,
  failure_action: string,
  monitor: duration,
  max_failure_ratio: decimal,
  order: oneOf('start-first', 'stop-first'),
});

const genericResource = object({
  discrete_resource_spec: object({ kind: explicit(string), value: explicit(integer) }),
});

export const deploy = object(
  {
    mode: string,
    replicas: explicit(count),
    endpoint_mode: string,
    labels: mapping,
    update_config: updateConfig,
    rollback_config: updateConfig,
    resources: object(
      {
        limits: object({ cpus: decimal, memory: bytes, pids: integer }),
        reservations: object({
          cpus: decimal,
          memory: bytes,
          generic_resources: list(genericResource),
          devices: list({ ...deviceRequest, required: ['capabilities'] }),
        }),
      },
      { printsAbsent: {} },
    ),
    restart_policy: object({
      condition: string,
      delay: explicit(duration),
      max_attempts: explicit(count),
      window: explicit(duration),
    }),
    placement: object(
      {
        constraints: strings,
        preferences: list(object({ spread: string })),
        max_replicas_per_node: count,
      },
      { printsAbsent: {} },
    ),
  },
  { isNullable: true },
);

export const healthcheck = object({
  test: list(string, {
    expand: fromString((script) => ['CMD-SHELL', script]),
    expected: 'a string or a list',
    replaces: always,
  }),
  disable: boolean,
  interval: explicit(duration),
  timeout: explicit(duration),
  retries: explicit(count),
  start_period: explicit(duration),
  start_interval: explicit(duration),
});

const hookFields = {
  command,
  user: string,
  privileged: boolean,
  working_dir: string,
  environment: variables,
};
export const hook = object(hookFields, { required: ['command'] });
export const preStartHook = object({ ...hookFields, image: string, per_replica: boolean });

const watchRule = object(
  {
    path: hostPath,
    action: oneOf('rebuild', 'sync', 'restart', 'sync+restart', 'sync+exec'),
    target: string,
    ignore: oneOrSet,
    include: oneOrSet,
    exec: { ...hook, printsAbsent: { command: null } },
    initial_sync: boolean,
  },
  { required: ['path', 'action'] },
);
export const develop = object({ watch: list(watchRule) }, { isNullable: true });

/** Compose's JSON has Go's field names here. */
function capitalizedInJson(fields: BlkioLimit, format: Format): object {
  if (format === 'yaml') return fields;

  return Object.fromEntries(Object.entries(fields).map(([key, v]) => [capitalize(key), v]));
}

const blkioLimits = list(object({ path: string, rate: bytes }, { print: capitalizedInJson }));
export const blkioConfig = object({
  weight: count,
  weight_device: list(object({ path: string, weight: count }, { print: capitalizedInJson })),
  device_read_bps: blkioLimits,
  device_read_iops: blkioLimits,
  device_write_bps: blkioLimits,
  device_write_iops: blkioLimits,
});

export const ports = list(
  object(
    {
      name: string,
      mode: string,
      host_ip: ipAddress,
      target: integerIn(0, PORT_MAX, 'a port up to 65535'),
      published: text,
      protocol: string,
      app_protocol: string,
    },
    { required: ['target'], defaults: { mode: 'ingress', protocol: 'tcp' }, expected: 'a port' },
  ),
  {
    expand: expandPorts,
    identity: (port) =>
      [
        textAt(port, 'host_ip') ?? '0.0.0.0',
        textAt(port, 'published'),
        child(port, 'target')?.value,
        textAt(port, 'protocol') ?? 'tcp',
      ].join(' '),
  },
);

const tmpfsSize: Schema = {
  ...bytes,
  parse: (value, ...rest) => (typeof value === 'number' ? count : bytes).parse(value, ...rest),
};

const mount = object(
  {
    type: oneOf('bind', 'volume', 'tmpfs', 'cluster', 'npipe', 'image'),
    source: string,
    relative: { ...boolean, isInternal: true },
    target: {
      ...string,
      parse: (value) => (typeof value === 'string' ? cleanPath(value) : undefined),
    },
    read_only: boolean,
    consistency: string,
    ...volumePolicies,
    bind: object(
      {
        propagation: string,
        create_host_path: explicit({ ...boolean, print: (is: boolean) => (is ? undefined : is) }),
        recursive: oneOf('enabled', 'disabled', 'writable', 'readonly'),
        selinux: oneOf('z', 'Z'),
      },
      { defaults: { create_host_path: true } },
    ),
    volume: object({ labels: mapping, nocopy: boolean, subpath: string }),
    tmpfs: object({ size: tmpfsSize, mode: fileMode }),
    image: object({ subpath: string }),
  },
  { expand: expandMount, expected: 'a string or a mapping', required: ['type', 'target'] },
);

export const mounts: Schema = list(mount, { identity: (item) => textAt(item, 'target') ?? '' });

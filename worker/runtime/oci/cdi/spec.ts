import { parse as parseYaml } from 'yaml';
import { isCdiName } from '../../../../common/docker/containers/devices.ts';
import { HOOK_NAMES, type OciHook, type OciHookName, type OciMount } from '../types.ts';

/** A device node; what is absent comes from `hostPath` or from the container's user. */
export interface CdiNode {
  readonly path: string;
  readonly hostPath: string;
  readonly type: 'b' | 'c' | 'p' | undefined;
  readonly major: number | undefined;
  readonly minor: number | undefined;
  readonly fileMode: number | undefined;
  readonly uid: number | undefined;
  readonly gid: number | undefined;
  /** The cgroup access: letters of `rwm`, or '' for none. */
  readonly access: string;
}

/** A `containerEdits` object. */
export interface CdiEdits {
  readonly env: readonly string[];
  readonly nodes: readonly CdiNode[];
  readonly mounts: readonly OciMount[];
  readonly hooks: readonly { readonly name: OciHookName; readonly hook: OciHook }[];
  readonly gids: readonly number[];
  /** Other edits, such as `intelRdt`: a device that needs one is refused. */
  readonly unsupported: readonly string[];
}

export interface CdiDevice {
  /** Fully qualified. */
  readonly name: string;
  /** The edits of the whole file, one object that its devices share, and then the device's own. */
  readonly edits: readonly [CdiEdits, CdiEdits];
}

type Fields = Readonly<Record<string, unknown>>;

/** Parses a spec file of the Container Device Interface. Throws an Error that names the field. */
export function parseCdiSpec(source: string, format: 'json' | 'yaml'): CdiDevice[] {
  // YAML 1.1, as in the reference implementation: `fileMode: 0666` is octal.
  const parsed =
    format === 'json'
      ? JSON.parse(source)
      : parseYaml(source, { version: '1.1', logLevel: 'error' });
  const spec = fields(parsed, 'the spec');
  if (!spec['cdiVersion']) throw new Error('cdiVersion is missing');
  const shared = parseEdits(spec['containerEdits']);
  return objects(spec, 'devices').map((device) => {
    const name = `${spec['kind'] ?? ''}=${device['name'] ?? ''}`;
    if (!isCdiName(name)) throw new Error(`${JSON.stringify(name)} is not a valid kind and name`);
    return { name, edits: [shared, parseEdits(device['containerEdits'])] };
  });
}

function parseEdits(value: unknown): CdiEdits {
  const edits = fields(value ?? {}, 'containerEdits');
  const known = ['env', 'deviceNodes', 'mounts', 'hooks', 'additionalGids'];
  return {
    env: environment(edits),
    nodes: objects(edits, 'deviceNodes').map(parseNode),
    mounts: objects(edits, 'mounts').map((mount) => ({
      source: text(mount['hostPath'], 'hostPath', /./),
      destination: path(mount, 'containerPath'),
      type: text(mount['type'] ?? '', 'type'),
      options: list(mount, 'options').map((option) => text(option, 'options')),
    })),
    hooks: objects(edits, 'hooks').map(parseHook),
    // The specification has group 0 ignored.
    gids: list(edits, 'additionalGids').flatMap((gid) => unsigned(gid, 'additionalGids') || []),
    unsupported: Object.keys(edits).filter((key) => !known.includes(key) && edits[key] !== null),
  };
}

function parseNode(node: Fields): CdiNode {
  const type = text(node['type'] ?? '', 'type', /^[bcup]?$/).replace('u', 'c');
  const access = text(node['permissions'] || 'rwm', 'permissions', /^([rwm]{1,3}|none)$/);
  const number = (key: string) => unsigned(node[key], key);
  return {
    path: path(node, 'path'),
    hostPath: path(node, node['hostPath'] ? 'hostPath' : 'path'),
    type: (type || undefined) as CdiNode['type'],
    major: number('major'),
    minor: number('minor'),
    fileMode: number('fileMode'),
    uid: number('uid'),
    gid: number('gid'),
    access: access === 'none' ? '' : access,
  };
}

function parseHook(hook: Fields): CdiEdits['hooks'][number] {
  const name = HOOK_NAMES.find((known) => known === hook['hookName']);
  if (!name) throw invalid('hookName', hook['hookName']);
  const args = list(hook, 'args').map((arg) => text(arg, 'args'));
  const env = environment(hook);
  const timeout = unsigned(hook['timeout'], 'timeout');
  return {
    name,
    hook: {
      path: path(hook, 'path'),
      ...(args.length > 0 ? { args } : {}),
      ...(env.length > 0 ? { env } : {}),
      ...(timeout ? { timeout } : {}),
    },
  };
}

const environment = (parent: Fields): string[] =>
  list(parent, 'env').map((entry) => text(entry, 'env', /^[^=]+=/));

const path = (parent: Fields, key: string): string => text(parent[key], key, /^\//);

const objects = (parent: Fields, key: string): Fields[] =>
  list(parent, key).map((entry) => fields(entry, key));

function fields(value: unknown, key: string): Fields {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Fields;
  throw new Error(`${key} must be an object`);
}

function list(parent: Fields, key: string): unknown[] {
  const value = parent[key] ?? [];
  if (Array.isArray(value)) return value;
  throw new Error(`${key} must be a list`);
}

function text(value: unknown, key: string, pattern = /^/): string {
  if (['string', 'number'].includes(typeof value) && pattern.test(`${value}`)) return `${value}`;
  throw invalid(key, value);
}

function unsigned(value: unknown, key: string): number | undefined {
  if (value === undefined || value === null) return undefined;
  if (typeof value === 'number' && value >>> 0 === value) return value;
  throw invalid(key, value);
}

function invalid(key: string, value: unknown): Error {
  return new Error(
    value === undefined ? `${key} is missing` : `invalid ${key}: ${JSON.stringify(value)}`,
  );
}

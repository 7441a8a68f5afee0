import { InvalidArgumentError } from 'commander';
import { booleanOf } from '../../common/base/boolean.ts';
import { splitPair } from '../../common/base/text.ts';
import { tmpfsOptionPairs } from '../../common/docker/containers/tmpfs-options.ts';
import { IS_WINDOWS, isWindowsPath } from '../base/platform/paths.ts';
import { collectParsed, parseBytes, parseFields, parseFileMode } from './parse.ts';

type Json = Record<string, unknown>;

/** Where a key of `--mount` goes in the API's mount, and its value there, given the previous one. */
type Key = readonly [
  path: string,
  parse?: (value: string, key: string, before: unknown) => unknown,
];

const flag = (value: string, key: string) => parseBooleanField(key, value);

const addPair = (pair: string, _key: string, before: unknown) => ({
  ...(before as Json | undefined),
  ...Object.fromEntries([splitPair(pair)]),
});

const addTmpfsOptions = (options: string, _key: string, before: unknown) => [
  ...((before as string[][] | undefined) ?? []),
  ...tmpfsOptionPairs(options),
];

export const BIND_RECURSION = new Map<string, Json>([
  ['enabled', {}],
  ['disabled', { NonRecursive: true }],
  ['writable', { ReadOnlyNonRecursive: true }],
  ['readonly', { ReadOnlyForceRecursive: true }],
]);

function addRecursion(value: string, key: string, before: unknown): Json {
  const options = BIND_RECURSION.get(value);
  if (options) return { ...(before as Json | undefined), ...options };
  throw new InvalidArgumentError(`${key} must be one of ${[...BIND_RECURSION.keys()].join(', ')}.`);
}

const KEYS = new Map<string, Key>([
  ['type', ['Type', (value) => value.toLowerCase()]],
  ['source', ['Source']],
  ['src', ['Source']],
  ['target', ['Target']],
  ['dst', ['Target']],
  ['destination', ['Target']],
  ['readonly', ['ReadOnly', flag]],
  ['ro', ['ReadOnly', flag]],
  ['consistency', ['Consistency']],
  ['bind-propagation', ['BindOptions.Propagation']],
  ['bind-nonrecursive', ['BindOptions.NonRecursive', flag]],
  ['bind-recursive', ['BindOptions', addRecursion]],
  ['bind-create-src', ['BindOptions.CreateMountpoint', flag]],
  ['volume-nocopy', ['VolumeOptions.NoCopy', flag]],
  ['volume-subpath', ['VolumeOptions.Subpath']],
  ['volume-label', ['VolumeOptions.Labels', addPair]],
  ['volume-driver', ['VolumeOptions.DriverConfig.Name']],
  ['volume-opt', ['VolumeOptions.DriverConfig.Options', addPair]],
  ['image-subpath', ['ImageOptions.Subpath']],
  ['tmpfs-size', ['TmpfsOptions.SizeBytes', (value) => parseBytes(value)]],
  ['tmpfs-mode', ['TmpfsOptions.Mode', (value) => parseFileMode(value)]],
  ['tmpfs-opt', ['TmpfsOptions.Options', addTmpfsOptions]],
]);

/** `--mount type=volume,source=…,target=…,…`. */
export function parseMount(text: string): Json {
  const mount: Json = { Type: 'volume' };
  for (const [key, value] of parseFields(text)) {
    const [path, parse] = KEYS.get(key) ?? [];
    if (!path) throw new InvalidArgumentError(`"${text}": unexpected key '${key}'.`);
    const names = path.split('.');
    const field = names.pop() as string;
    let parent = mount;
    for (const name of names) {
      parent[name] ??= {};
      parent = parent[name] as Json;
    }
    parent[field] = parse ? parse(value, key, parent[field]) : value;
  }
  if (!mount['Target']) throw new InvalidArgumentError(`"${text}": target is required.`);
  if (mount['Type'] === 'bind') refuseWindowsSource(String(mount['Source']));
  return mount;
}

export function refuseWindowsSource(source: string): void {
  if (!IS_WINDOWS || !(isWindowsPath(source) || source.startsWith('.'))) return;
  throw new InvalidArgumentError(
    'The source is a Windows path, but a bind mount takes a path on the node. Copy the files with "swarmctl cp", or mount them in a Compose file.',
  );
}

export const MOUNT = [
  '--mount <mount>',
  'add a mount: type=…,source=…,target=…',
  collectParsed(parseMount),
  [] as Json[],
] as const;

/** A field such as `readonly` in `--mount`, which is true without a value. */
function parseBooleanField(key: string, value: string): boolean {
  const parsed = value === '' || booleanOf(value);
  if (parsed !== undefined) return parsed;
  throw new InvalidArgumentError(`invalid value for ${key}: "${value}" is not true or false.`);
}

import { posix } from 'node:path';
import { invalid } from '../../../common/base/errors.ts';
import { refusePolicyLabels } from '../../../common/data/backups/policy-labels.ts';
import { cleanPath } from '../../../common/data/volume-stamp.ts';
import { isTmpfsOption } from '../../../common/docker/containers/tmpfs-options.ts';
import { ENGINE_LIMITS } from '../../../common/limits/engine.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { TaskReason } from '../../../proto/gen/swarm/types.ts';
import { withReason } from '../failure-reason.ts';
import { checkVolumeName } from '../names.ts';
import type { ContainerRecord } from '../record/record.ts';
import { checkPath } from '../request-limits.ts';
import type {
  ContainerConfig,
  HostConfig,
  MountConfig,
  MountPoint,
  SlotVolumes,
} from '../types.ts';

/** A requested mount. An anonymous volume gets its name when it is created. */
export interface MountRequest {
  readonly type: MountPoint['type'];
  readonly source: string;
  readonly target: string;
  readonly readOnly: boolean;
  readonly mode: string;
  readonly propagation: string;
  readonly nonRecursive: boolean;
  /** Creates a missing bind source, as -v does and --mount does not. */
  readonly createSource: boolean;
  readonly noCopy: boolean;
  readonly subpath: string;
  readonly driver: string;
  readonly driverOptions: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
  readonly tmpfsOptions: string;
}

const OPTIONS = {
  bind: 'BindOptions',
  volume: 'VolumeOptions',
  tmpfs: 'TmpfsOptions',
  image: 'ImageOptions',
} as const;
/** Docker's mode for a shared volume. No SELinux labels are set here. */
const SHARED = 'z';
const DEFAULT_TMPFS = 'mode=1777';
const PROPAGATIONS = ['private', 'rprivate', 'shared', 'rshared', 'slave', 'rslave'];
/** The last three are consistency modes for VM file sharing, and have no effect on Linux. */
const BIND_WORDS = [
  ...['ro', 'rw', 'z', 'Z', 'nocopy', 'volume-nocopy'],
  ...['consistent', 'cached', 'delegated'],
];

/**
 * All mounts of a container: binds, mounts, tmpfs, those `inherited` from other containers, and
 * image volumes that none of these replaces. Throws SWM_INVALID_ARGUMENT with Docker's wording.
 */
export function mountRequests(
  config: ContainerConfig,
  host: HostConfig,
  inherited: readonly MountRequest[] = [],
): MountRequest[] {
  const own = [
    ...(host.Binds ?? []).map(parseBind),
    ...(host.Mounts ?? []).map(fromMount),
    ...Object.entries(host.Tmpfs ?? {}).map(([target, options]) =>
      request({ type: 'tmpfs', target, tmpfsOptions: checkedTmpfs(options) || DEFAULT_TMPFS }),
    ),
  ];
  const targets = new Set<string>();
  for (const { target } of own) {
    if (targets.has(target)) throw invalid(`Duplicate mount point: ${target}`);
    targets.add(target);
  }
  // As in Docker, the last container in --volumes-from wins a target.
  const distinct = [...new Map(inherited.map((one) => [one.target, one])).values()];
  const requests = [...own, ...distinct.filter(({ target }) => !targets.has(target))];
  for (const { target } of requests) targets.add(target);
  const volumes = [...new Set(Object.keys(config.Volumes ?? {}).map(cleanPath))];
  const missing = volumes.filter((target) => !targets.has(target));
  checkLimit(ENGINE_LIMITS.mounts, 'Mounts', requests.length + missing.length);
  return [...requests, ...missing.map((target) => request({ type: 'volume', target }))];
}

/** The mounts that the API lists; those of `HostConfig.Tmpfs` appear only in that field. */
export function shownMounts({ hostConfig, mounts }: ContainerRecord): MountPoint[] {
  const named = new Set(Object.keys(hostConfig.Tmpfs ?? {}).map(cleanPath));
  return mounts.filter(({ destination, type }) => type !== 'tmpfs' || !named.has(destination));
}

export function withSlotVolumes(
  requests: MountRequest[],
  slots: SlotVolumes | undefined,
): MountRequest[] {
  const anonymous = requests.filter(({ source, type }) => type === 'volume' && source === '');
  if (!slots || anonymous.length === 0) return requests;
  const names = slots.namesFor(anonymous.map(({ target }) => target));
  return requests.map((one) => {
    const source = anonymous.includes(one) && names.get(one.target);
    return source ? { ...one, source, labels: { ...one.labels, ...slots.labels } } : one;
  });
}

/** Parses `CONTAINER[:MODE]`. A mistyped `ro` must not yield a writable mount. */
export function parseVolumesFrom(text: string): { container: string; readOnly: boolean } {
  const [container, mode, ...more] = text.split(':');
  const words = mode ? mode.split(',') : [];
  if (!container || more.length > 0 || words.some((word) => !BIND_WORDS.includes(word))) {
    throw invalid(`invalid --volumes-from "${text}": use CONTAINER, CONTAINER:ro or CONTAINER:rw`);
  }
  return { container, readOnly: words.includes('ro') };
}

/** The mounts that `--volumes-from` inherits. The new container's image does not populate them. */
export function inheritedMounts(
  points: readonly MountPoint[],
  init: { readOnly: boolean; mountpointOf: (volume: string) => string },
): MountRequest[] {
  return points.flatMap((point) => {
    if (point.type === 'tmpfs') return [];
    const { destination, image, name, nonRecursive, propagation, source, type } = point;
    const readOnly = init.readOnly || !point.readWrite;
    if (image) {
      const subpath = posix.relative(image.root, source);
      return [request({ type, source: image.id, target: destination, readOnly, subpath })];
    }
    const from = type === 'volume' ? name : source;
    const more =
      type === 'bind'
        ? { propagation, nonRecursive }
        : { noCopy: true, subpath: posix.relative(init.mountpointOf(name), source) };
    return [request({ type, source: from, target: destination, readOnly, ...more })];
  });
}

/** `source:target[:mode]`, `volume:target` or just `target` for an anonymous volume. */
export function parseBind(text: string): MountRequest {
  const parts = text.split(':');
  if (parts.length > 3 || parts.some((part) => part === '')) throw invalidSpec(text);
  const [source, target, mode = ''] = parts.length === 1 ? ['', parts[0]] : parts;
  const words = mode.split(',').filter(Boolean);
  const unknown = words.filter((word) => ![...BIND_WORDS, ...PROPAGATIONS].includes(word));
  if (unknown.length > 0) throw invalid(`invalid mode: ${mode}`);
  const isPath = (source as string).startsWith('/');
  if (!isPath && source) checkVolumeName(source);
  return request({
    type: isPath ? 'bind' : 'volume',
    source: source as string,
    target: target as string,
    readOnly: words.includes('ro'),
    mode: mode || (isPath ? '' : SHARED),
    propagation: words.find((word) => PROPAGATIONS.includes(word)) ?? '',
    createSource: true,
    noCopy: words.includes('nocopy'),
  });
}

function fromMount(mount: MountConfig): MountRequest {
  const {
    Type: type,
    Source: source = '',
    Target: target = '',
    ReadOnly: readOnly = false,
  } = mount;
  if (!Object.hasOwn(OPTIONS, type)) {
    throw invalidMount(`mount type unknown: "${type}"`);
  }
  if (!target) throw invalidMount('field Target must not be empty');
  for (const [of, options] of Object.entries(OPTIONS)) {
    if (of === type || !mount[options]) continue;
    throw invalid(`${options} must not be specified on mount type "${type}"`);
  }
  const common = { type, source, target, readOnly };
  if (type === 'tmpfs') {
    if (source) throw invalidMount('field Source must not be specified');
    return request({ ...common, tmpfsOptions: tmpfsOptions(mount) });
  }
  if (!source && type !== 'volume') throw invalidMount('field Source must not be empty');
  if (type === 'image') {
    const subpath = subpathOf(mount.ImageOptions?.Subpath ?? '');
    return request({ ...common, readOnly: true, propagation: 'rprivate', subpath });
  }
  if (type === 'bind') {
    if (!source.startsWith('/')) {
      throw invalid(`invalid mount path: '${source}' mount path must be absolute`);
    }
    const {
      Propagation = '',
      NonRecursive = false,
      CreateMountpoint = false,
    } = mount.BindOptions ?? {};
    if (Propagation && !PROPAGATIONS.includes(Propagation)) {
      throw invalidMount(`invalid propagation mode: ${Propagation}`);
    }
    return request({
      ...common,
      propagation: Propagation,
      nonRecursive: NonRecursive,
      createSource: CreateMountpoint,
    });
  }
  if (source) checkVolumeName(source);
  const options = mount.VolumeOptions ?? {};
  refusePolicyLabels(options.Labels);
  return request({
    ...common,
    mode: SHARED,
    noCopy: options.NoCopy ?? false,
    subpath: subpathOf(options.Subpath ?? ''),
    driver: options.DriverConfig?.Name ?? '',
    driverOptions: options.DriverConfig?.Options ?? {},
    labels: options.Labels ?? {},
  });
}

function subpathOf(path: string): string {
  if (path === '') return '';
  const clean = posix.normalize(path);
  if (!posix.isAbsolute(clean) && !/^\.\.(\/|$)/.test(clean)) return clean;
  throw invalidMount(`subpath must be a relative path within the volume: ${path}`);
}

function checkedTmpfs(options: string): string {
  const unknown = options.split(',').find((word) => word !== '' && !isTmpfsOption(word));
  if (unknown) throw invalid(`invalid tmpfs option ${JSON.stringify(unknown)}`);
  return options;
}

function tmpfsOptions({ TmpfsOptions, ReadOnly }: MountConfig): string {
  const words: string[] = [];
  if (TmpfsOptions?.SizeBytes) words.push(`size=${TmpfsOptions.SizeBytes}`);
  words.push(`mode=${(TmpfsOptions?.Mode ?? 0o1777).toString(8)}`);
  for (const option of (TmpfsOptions?.Options ?? []).map((pair) => pair.join('='))) {
    if (!isTmpfsOption(option)) throw invalidMount(`invalid option: ${option}`);
    words.push(option);
  }
  if (ReadOnly) words.push('ro');
  return words.join(',');
}

function request(
  parts: Partial<MountRequest> & { type: MountRequest['type']; target: string },
): MountRequest {
  for (const field of ['source', 'target', 'subpath'] as const) {
    checkPath(`mount ${field}`, parts[field] ?? '');
  }
  if (!parts.target.startsWith('/')) {
    throw invalid(`invalid mount path: '${parts.target}' mount path must be absolute`);
  }
  const target = cleanPath(parts.target);
  if (target === '/') throw invalid("invalid specification: destination can't be '/'");
  return {
    source: '',
    readOnly: false,
    mode: '',
    propagation: '',
    nonRecursive: false,
    createSource: false,
    noCopy: false,
    subpath: '',
    driver: '',
    driverOptions: {},
    labels: {},
    tmpfsOptions: '',
    ...parts,
    target,
  };
}

const invalidMount = (why: string) =>
  withReason(invalid(`invalid mount config: ${why}`), TaskReason.MOUNT_FAILED);

const invalidSpec = (text: string) => invalid(`invalid volume specification: '${text}'`);

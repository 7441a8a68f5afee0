import type * as Api from '../../../../common/api/docker/objects.ts';
import { invalid } from '../../../../common/base/errors.ts';
import { tmpfsOptionPairs } from '../../../../common/docker/containers/tmpfs-options.ts';
import type { JsonReader } from '../../../../common/formats/json/reader.ts';
import {
  type BindOptions,
  Mount_MountConsistency as Consistency,
  type Mount,
  Mount_MountType as MountType,
  BindOptions_MountPropagation as Propagation,
  type TmpfsOptions,
  type VolumeOptions,
} from '../../../../proto/gen/swarm/specs.ts';
import {
  type Complete,
  driverFromApi,
  driverToApi,
  nonEmpty,
  nonEmptyList,
  nonEmptyMap,
  nonZero,
  onlyTrue,
  optional,
  uint32FromApi,
} from '../common.ts';
import { optionPairs } from '../json-fields.ts';
import { consistencies, mountTypes, propagations } from './container-words.ts';

export function mountToApi(mount: Mount): Api.Mount {
  return {
    Type: mountTypes.toWord(mount.type),
    ...nonEmpty('Source', mount.source),
    ...nonEmpty('Target', mount.target),
    ...onlyTrue('ReadOnly', mount.readonly),
    ...(mount.consistency !== Consistency.DEFAULT && {
      Consistency: consistencies.toWord(mount.consistency),
    }),
    ...optional('BindOptions', mount.bindOptions && bindToApi(mount.bindOptions)),
    ...optional('VolumeOptions', mount.volumeOptions && volumeToApi(mount.volumeOptions)),
    ...optional('TmpfsOptions', mount.tmpfsOptions && tmpfsToApi(mount.tmpfsOptions)),
    ...(mount.type === MountType.CLUSTER ? { ClusterOptions: {} } : {}),
  };
}

export function mountFromApi(json: JsonReader): Complete<Mount> {
  if (json.string('Type').toLowerCase() === 'image' || json.has('ImageOptions')) {
    throw invalid(
      'services cannot have mounts of type image: nodes pull and pin only the image of the service. Copy the files into that image, or use a volume',
    );
  }
  const bind = json.object('BindOptions');
  const volume = json.object('VolumeOptions');
  const tmpfs = json.object('TmpfsOptions');
  return {
    type: mountTypes.fromField(
      json,
      'Type',
      isUntypedVolume(json) ? MountType.VOLUME : MountType.BIND,
    ),
    source: json.string('Source'),
    target: json.string('Target'),
    readonly: json.boolean('ReadOnly'),
    consistency: consistencies.fromField(json, 'Consistency', Consistency.DEFAULT),
    bindOptions: bind && bindFromApi(bind),
    volumeOptions: volume && volumeFromApi(volume),
    tmpfsOptions: tmpfs && tmpfsFromApi(tmpfs),
  };
}

export function mountWarnings(mounts: readonly JsonReader[]): string[] {
  if (!mounts.some(isUntypedVolume)) return [];
  return ['A mount without Type whose Source is not an absolute path is a volume: set its Type'];
}

/** The default type is bind, as in Docker. The first release took such a mount for a volume. */
function isUntypedVolume(json: JsonReader): boolean {
  return json.string('Type') === '' && !json.string('Source').startsWith('/');
}

function bindToApi(bind: BindOptions): Api.Mount['BindOptions'] {
  return {
    Propagation: propagations.toWord(bind.propagation),
    ...onlyTrue('NonRecursive', bind.nonrecursive),
    ...onlyTrue('CreateMountpoint', bind.createmountpoint),
    ...onlyTrue('ReadOnlyNonRecursive', bind.readonlynonrecursive),
    ...onlyTrue('ReadOnlyForceRecursive', bind.readonlyforcerecursive),
  };
}

function bindFromApi(json: JsonReader): Complete<BindOptions> {
  return {
    propagation: propagations.fromField(json, 'Propagation', Propagation.RPRIVATE),
    nonrecursive: json.boolean('NonRecursive'),
    createmountpoint: json.boolean('CreateMountpoint'),
    readonlynonrecursive: json.boolean('ReadOnlyNonRecursive'),
    readonlyforcerecursive: json.boolean('ReadOnlyForceRecursive'),
  };
}

function volumeToApi(volume: VolumeOptions): Api.Mount['VolumeOptions'] {
  return {
    ...onlyTrue('NoCopy', volume.nocopy),
    ...nonEmptyMap('Labels', volume.labels),
    ...nonEmpty('Subpath', volume.subpath),
    ...optional('DriverConfig', driverToApi(volume.driverConfig)),
  };
}

function volumeFromApi(json: JsonReader): Complete<VolumeOptions> {
  return {
    nocopy: json.boolean('NoCopy'),
    labels: json.stringMap('Labels'),
    driverConfig: driverFromApi(json.object('DriverConfig')),
    subpath: json.string('Subpath'),
  };
}

function tmpfsToApi(tmpfs: TmpfsOptions): Api.Mount['TmpfsOptions'] {
  return {
    ...nonZero('SizeBytes', tmpfs.sizeBytes),
    ...nonZero('Mode', tmpfs.mode),
    ...nonEmptyList('Options', tmpfsOptionPairs(tmpfs.options)),
  };
}

/** The API has [["noexec"],["uid","10"]]; the mount command and our spec have "noexec,uid=10". */
function tmpfsFromApi(json: JsonReader): Complete<TmpfsOptions> {
  const pairs = json.has('Options') ? optionPairs(json, 'Options') : [];
  return {
    sizeBytes: json.integer('SizeBytes'),
    mode: uint32FromApi(json, 'Mode'),
    options: pairs.map((pair) => pair.join('=')).join(','),
  };
}

// Which of a task's mounts keep data on a node, and under which policy.

import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { isSwarmError } from '../../../common/base/errors.ts';
import {
  declaresManyWriters,
  hasRemoteOptions,
  VOLUME_POLICIES,
  VOLUME_POLICY_LABEL,
  type VolumePolicy,
} from '../../../common/data/volume-policy.ts';
import {
  bindName,
  cleanPath,
  isBindName,
  slotVolumeName,
} from '../../../common/data/volume-stamp.ts';
import { sidecarsIn } from '../../../common/workloads/tasks/containers.ts';
import {
  expandTemplate,
  type TemplateNode,
  type TemplateTask,
  taskScope,
} from '../../../common/workloads/tasks/template.ts';
import type { Service, Task, VolumeOwner } from '../../../proto/gen/swarm/objects.ts';
import {
  type ContainerSpec,
  type Mount,
  Mount_MountType,
  type Sidecar,
  type TaskSpec,
} from '../../../proto/gen/swarm/specs.ts';
import { UpdateConfig_UpdateOrder as Order } from '../../../proto/gen/swarm/types.ts';
import { MountDefault_Rule as Rule } from '../../../proto/gen/swarm/volumes.ts';
import { qualifiedName } from '../specs/sidecars.ts';
import { containerIn, mountsIn } from '../specs/specs.ts';

/** Data that stays on one node, and which the slot's next task mounts too. */
export interface LocalVolume {
  /** A volume's name with templates expanded, or the path of a bind source. */
  readonly name: string;
  readonly policy: Exclude<VolumePolicy, 'any'>;
  readonly isWritable: boolean;
  /** The service's slots mount the same name, but each gets the copy on its own node. */
  readonly isPerNode: boolean;
  /** Any number of tasks may use the one pinned copy at a time. */
  readonly hasManyWriters?: boolean;
  /** Set for a slot volume: the path of the anonymous or image volume that it keeps. */
  readonly target?: string;
  /** The anonymous mount of a slot volume. Several containers of a task may have the same target. */
  readonly mount?: Mount;
}

/** The parts of a task that decide its volumes. */
export type SlotTask = Pick<Task, 'spec' | 'slot' | 'serviceId' | 'serviceAnnotations'>;

/** The volumes that a task claims. A global service has none: its slots are nodes. */
export function localVolumesOf(service: Service, task: SlotTask): LocalVolume[] {
  const mode = service.spec?.mode?.$case;
  if (mode === 'global' || mode === 'globalJob') return [];
  const volumes = new Map<string, LocalVolume>();
  for (const mount of dataMounts(task.spec)) {
    const name = dataName(mount, task);
    if (name === undefined) continue;
    const isPerSlot = name !== dataName(mount, { ...task, slot: task.slot + 1 });
    const hasManyWriters = allowsManyWriters(service.spec?.task, mount) && isOnNodeDisk(mount);
    const rule = hasManyWriters ? Rule.PIN_ALL : ruleOf(service, mount.source);
    const policy = isBindName(name)
      ? bindPolicy(service, rule, task.slot)
      : (labelledPolicy(mount) ??
        volumePolicy(service, mount, { rule, slot: task.slot, isPerSlot }));
    if (policy === 'any') continue;
    const earlier = volumes.get(name);
    volumes.set(name, {
      name,
      policy: earlier?.policy === 'pin' ? 'pin' : policy,
      isWritable: !mount.readonly || earlier?.isWritable === true,
      isPerNode: !isPerSlot && mayHaveSeveralSlots(service) && rule !== Rule.PIN_ALL,
      ...(hasManyWriters && { hasManyWriters }),
    });
  }
  return [...volumes.values(), ...slotVolumesOf(service, task)];
}

/** The volumes in which a stack keeps the task's anonymous volumes, and the known ones of its image. */
export function slotVolumesOf(service: Service, task: SlotTask): LocalVolume[] {
  const policy = slotVolumePolicy(service);
  if (policy === 'any') return [];
  const { slotTargets = [], sidecarTargets = [] } = service.volumeDefaults ?? {};
  const owner = ownerOf(service, task);
  const ofSidecar = ({ name, container }: Pick<Sidecar, 'name' | 'container'>) =>
    containerSlotVolumes(
      container,
      sidecarTargets.filter(({ sidecar }) => sidecar === name).map(({ target }) => target),
      { ...owner, service: qualifiedName(service.spec, name) },
      servicePolicy(service) ? policy : 'pin',
    );
  if (service.oneOff?.sidecar)
    return ofSidecar({ name: service.oneOff.sidecar, container: containerIn(task.spec) });
  return [
    ...containerSlotVolumes(containerIn(task.spec), slotTargets, owner, policy),
    ...sidecarsIn(task.spec).flatMap(ofSidecar),
  ];
}

function containerSlotVolumes(
  container: ContainerSpec | undefined,
  knownTargets: readonly string[],
  namedAfter: VolumeOwner,
  policy: LocalVolume['policy'],
): LocalVolume[] {
  const mounts = container?.mounts ?? [];
  const volumeAt = (target: string) => {
    const name = slotVolumeName(namedAfter, target);
    return { name, policy, isWritable: true, isPerNode: false, target };
  };
  return [
    ...mounts
      .filter(isKeptAnonymous)
      .map((mount) => ({ ...volumeAt(cleanPath(mount.target)), mount })),
    ...knownTargets
      .filter((path) => !mounts.some(({ target }) => cleanPath(target) === path))
      .map(volumeAt),
  ];
}

/** `any` if the service's anonymous and image volumes are new for every task. */
export function slotVolumePolicy(service: Service): VolumePolicy {
  if (!service.spec?.annotations?.labels[STACK_LABEL]) return 'any';
  const byDefault = service.volumeDefaults?.pinsSlotVolumes ? 'pin' : 'prefer';
  return servicePolicy(service) ?? byDefault;
}

/** The volumes of the first slot under the current spec. No other slot has stricter policies. */
export function serviceVolumes(service: Service): LocalVolume[] {
  return localVolumesOf(service, firstTask(service));
}

export function firstTask({ id, spec }: Pick<Service, 'id' | 'spec'>): SlotTask {
  const slot = spec?.mode?.$case === 'replicatedJob' ? 0 : 1;
  return { spec: spec?.task, slot, serviceId: id, serviceAnnotations: spec?.annotations };
}

export function pinsVolumes(service: Service): boolean {
  return serviceVolumes(service).some(({ policy }) => policy === 'pin');
}

/** The volumes that are meant for one task at a time. */
export function oneWriterVolumes(service: Service): LocalVolume[] {
  return serviceVolumes(service).filter(({ hasManyWriters }) => !hasManyWriters);
}

/** The data that start-first would give to a slot's old and new task, although it is meant for one. */
export function stopFirstVolume(service: Service): LocalVolume | undefined {
  return serviceVolumes(service).find(forbidsOverlap);
}

export function forbidsOverlap({
  name,
  policy,
  isWritable,
  target,
  hasManyWriters,
}: LocalVolume): boolean {
  return (
    Boolean(target) || (isWritable && !hasManyWriters && (policy === 'pin' || isBindName(name)))
  );
}

export function mustStopFirst(service: Service): boolean {
  return stopFirstVolume(service) !== undefined;
}

const writersBySpec = new WeakMap<TaskSpec, ReadonlyMap<string, boolean>>();

/** `current` decides while it mounts the volume: a change of the label replaces no task, so a task's own is stale. */
export function allowsManyWriters(current: TaskSpec | undefined, mount: Mount): boolean {
  if (mount.type !== Mount_MountType.VOLUME || !mount.source) return false;
  const declared = current && writersIn(current).get(mount.source);
  return declared ?? declaresManyWriters(mount.volumeOptions?.labels);
}

export function manyWriterMounts(spec: TaskSpec | undefined): Mount[] {
  return volumeMounts(spec).filter((mount) => allowsManyWriters(spec, mount));
}

/** By source. One labelled mount speaks for all containers of the task. */
function writersIn(spec: TaskSpec): ReadonlyMap<string, boolean> {
  const known = writersBySpec.get(spec);
  if (known) return known;
  const bySource = new Map<string, boolean>();
  for (const { source, volumeOptions } of volumeMounts(spec))
    bySource.set(source, bySource.get(source) || declaresManyWriters(volumeOptions?.labels));
  writersBySpec.set(spec, bySource);
  return bySource;
}

/** A pre-start job acts as the first slot of its service, so that both see the same data. A one-off job has its slot's number. */
export function ownerOf({ spec, stackStamp, oneOff }: Service, { slot }: SlotTask): VolumeOwner {
  if (stackStamp?.preStartOf) return { service: stackStamp.preStartOf, slot: oneOff ? slot : 1 };
  return { service: spec?.annotations?.name ?? '', slot };
}

/** At most one replica, or a job with one completion. Autoscaling goes by `min`, not by the load. */
export function hasOneSlot({ spec, oneOff }: Service): boolean {
  if (oneOff) return oneOff.hasOneSlot;
  const mode = spec?.mode;
  if (mode?.$case === 'replicatedJob') return mode.replicatedJob.totalCompletions <= 1;
  return mode?.$case === 'replicated' && (spec?.autoscale?.min ?? mode.replicated.replicas) <= 1;
}

function mayHaveSeveralSlots(service: Service): boolean {
  return !hasOneSlot(service) || (service.spec?.autoscale?.max ?? 0) > 1;
}

export function volumeMounts(spec: TaskSpec | undefined): Mount[] {
  return mountsIn(spec).filter(({ type }) => type === Mount_MountType.VOLUME);
}

/** Named volumes, and writable binds that may hold data. */
export function dataMounts(spec: TaskSpec | undefined): Mount[] {
  return mountsIn(spec).filter(({ type, source, readonly }) =>
    type === Mount_MountType.BIND
      ? !readonly && bindName(source) !== undefined
      : type === Mount_MountType.VOLUME && source !== '',
  );
}

/** The name of the records of one of `dataMounts`. */
export function dataName(mount: Mount, task: SlotTask): string | undefined {
  const name = stableName(mount, task);
  if (name === undefined) return undefined;
  if (mount.type === Mount_MountType.BIND) return bindName(name);
  return isBindName(name) ? undefined : name;
}

export function labelledPolicy({ volumeOptions }: Mount): VolumePolicy | undefined {
  return policyIn(volumeOptions?.labels);
}

/** For binds and image volumes, which cannot have labels of their own. */
export function servicePolicy({ spec }: Pick<Service, 'spec'>): VolumePolicy | undefined {
  return policyIn(spec?.annotations?.labels);
}

export function ruleOf({ volumeDefaults }: Service, source: string): Rule | undefined {
  return volumeDefaults?.mounts.find((mount) => mount.source === source)?.rule;
}

/** Undefined for an anonymous volume, and for a name that differs between tasks or nodes. */
export function stableName({ source }: Mount, task: SlotTask): string | undefined {
  if (!source.includes('{{')) return source || undefined;
  const name = expand(source, task, 'a');
  return name && name === expand(source, task, 'b') ? name : undefined;
}

export function isOnNodeDisk({ volumeOptions }: Mount): boolean {
  const { name = '', options = {} } = volumeOptions?.driverConfig ?? {};
  return (name === '' || name === 'local') && !hasRemoteOptions(options);
}

/** For binds that 0.2.0 did not track: they keep their freedom to move, and to start first. */
export function upgradedPolicy({ spec }: Service): VolumePolicy {
  return spec?.update?.order === Order.START_FIRST ? 'any' : 'prefer';
}

function volumePolicy(
  service: Service,
  mount: Mount,
  { rule, slot, isPerSlot }: { rule: Rule | undefined; slot: number; isPerSlot: boolean },
): VolumePolicy {
  if (!isOnNodeDisk(mount)) return 'any';
  if (rule === Rule.PIN_ALL || (rule === Rule.PIN_FIRST && slot <= 1)) return 'pin';
  if (rule === undefined && !service.pinsByDefault) return 'prefer';
  return isPerSlot || hasOneSlot(service) ? 'pin' : 'prefer';
}

function bindPolicy(service: Service, rule: Rule | undefined, slot: number): VolumePolicy {
  if (rule === Rule.REMOTE) return 'any';
  const labelled = servicePolicy(service);
  if (labelled) return labelled;
  if (rule === Rule.PIN_ALL) return 'pin';
  if (rule === undefined) return hasOneSlot(service) ? upgradedPolicy(service) : 'any';
  if (slot > 1 && mayHaveSeveralSlots(service)) return 'any';
  return rule === Rule.PIN_FIRST ? 'pin' : 'prefer';
}

export function isKeptAnonymous(mount: Mount): boolean {
  const { type, source, target, readonly } = mount;
  if (type !== Mount_MountType.VOLUME || source || readonly || target.includes('{{')) return false;
  return isOnNodeDisk(mount) && labelledPolicy(mount) !== 'any';
}

/** Ignores an unknown value, which 0.1.0 may have stored. */
function policyIn(labels: Readonly<Record<string, string>> | undefined): VolumePolicy | undefined {
  return VOLUME_POLICIES.find((policy) => policy === labels?.[VOLUME_POLICY_LABEL]);
}

/** `placeholder` stands for all that varies within a slot: the task's id and its node. */
function expand(source: string, task: SlotTask, placeholder: string): string | undefined {
  const platform = { architecture: placeholder, os: 'linux' };
  const node = { id: placeholder, description: { hostname: placeholder, platform } };
  return expandSource(source, { ...task, id: placeholder, name: placeholder }, node);
}

/** The name that a node gives to a mount's volume. Undefined if the node would reject the template. */
export function expandSource(
  source: string,
  task: TemplateTask,
  node: TemplateNode,
): string | undefined {
  try {
    return expandTemplate(source, taskScope(task, node));
  } catch (error) {
    if (isSwarmError(error)) return undefined;
    throw error;
  }
}

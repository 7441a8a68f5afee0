import {
  expandTemplate,
  type TemplateNode,
  type TemplateTask,
  taskScope,
} from '../../common/docker/task-template.ts';
import {
  VOLUME_POLICIES,
  VOLUME_POLICY_LABEL,
  type VolumePolicy,
} from '../../common/docker/volume-policy.ts';
import { isSwarmError } from '../../common/errors.ts';
import type { Service, Task, VolumeOwner } from '../../proto/gen/swarm/objects.ts';
import { type Mount, Mount_MountType, type TaskSpec } from '../../proto/gen/swarm/specs.ts';

/** A volume whose data stays on one node, and which the slot's next task mounts too. */
export interface LocalVolume {
  /** With templates expanded. */
  readonly name: string;
  readonly policy: Exclude<VolumePolicy, 'any'>;
  readonly isWritable: boolean;
}

/** The parts of a task that decide its volumes. */
export type SlotTask = Pick<Task, 'spec' | 'slot' | 'serviceId' | 'serviceAnnotations'>;

/** The volumes that a task claims. A global service has none: its slots are nodes. */
export function localVolumesOf(service: Service, task: SlotTask): LocalVolume[] {
  const mode = service.spec?.mode?.$case;
  if (mode === 'global' || mode === 'globalJob') return [];
  const volumes = new Map<string, LocalVolume>();
  for (const mount of volumeMounts(task.spec)) {
    const name = stableName(mount, task);
    if (name === undefined) continue;
    const policy = labelledPolicy(mount) ?? defaultPolicy(service, mount, task);
    if (policy === 'any') continue;
    const earlier = volumes.get(name);
    volumes.set(name, {
      name,
      policy: earlier?.policy === 'pin' ? 'pin' : policy,
      isWritable: !mount.readonly || earlier?.isWritable === true,
    });
  }
  return [...volumes.values()];
}

/** The volumes on the node's disk that a task mounts without a claim, because of their label. */
export function volumesUnderAny(task: SlotTask): string[] {
  return volumeMounts(task.spec)
    .filter((mount) => labelledPolicy(mount) === 'any' && isOnNodeDisk(mount))
    .flatMap((mount) => stableName(mount, task) ?? []);
}

/** The volumes of the first slot under the current spec. All slots have the same policies. */
export function serviceVolumes(service: Service): LocalVolume[] {
  return localVolumesOf(service, firstTask(service));
}

export function firstTask({ id, spec }: Pick<Service, 'id' | 'spec'>): SlotTask {
  return { spec: spec?.task, slot: 1, serviceId: id, serviceAnnotations: spec?.annotations };
}

export function pinsVolumes(service: Service): boolean {
  return serviceVolumes(service).some(({ policy }) => policy === 'pin');
}

/** True if start-first would run a slot's old and new task on the same files. */
export function mustStopFirst(service: Service): boolean {
  return serviceVolumes(service).some(({ policy, isWritable }) => policy === 'pin' && isWritable);
}

/** A pre-start job acts as the first slot of its service, so that both see the same data. */
export function ownerOf({ spec, stackStamp }: Service, { slot }: SlotTask): VolumeOwner {
  if (stackStamp?.preStartOf) return { service: stackStamp.preStartOf, slot: 1 };
  return { service: spec?.annotations?.name ?? '', slot };
}

/** At most one replica, or a job with one completion. */
export function hasOneSlot({ spec }: Service): boolean {
  const mode = spec?.mode;
  if (mode?.$case === 'replicatedJob') return mode.replicatedJob.totalCompletions <= 1;
  return mode?.$case === 'replicated' && mode.replicated.replicas <= 1;
}

export function volumeMounts(spec: TaskSpec | undefined): Mount[] {
  if (spec?.runtime?.$case !== 'container') return [];
  return spec.runtime.container.mounts.filter(({ type }) => type === Mount_MountType.VOLUME);
}

export function hasNamedVolumes(spec: TaskSpec | undefined): boolean {
  return volumeMounts(spec).some(({ source }) => source !== '');
}

/** Ignores an unknown value, which an earlier release may have stored. */
export function labelledPolicy({ volumeOptions }: Mount): VolumePolicy | undefined {
  return VOLUME_POLICIES.find((policy) => policy === volumeOptions?.labels[VOLUME_POLICY_LABEL]);
}

/** Undefined for an anonymous volume, and for a name that differs between tasks or nodes. */
export function stableName({ source }: Mount, task: SlotTask): string | undefined {
  if (!source.includes('{{')) return source || undefined;
  const name = expand(source, task, 'a');
  return name && name === expand(source, task, 'b') ? name : undefined;
}

function defaultPolicy(service: Service, mount: Mount, task: SlotTask): VolumePolicy {
  if (!isOnNodeDisk(mount)) return 'any';
  if (!service.pinsByDefault) return 'prefer';
  if (hasOneSlot(service)) return 'pin';
  const isPerSlot = stableName(mount, task) !== stableName(mount, { ...task, slot: task.slot + 1 });
  return isPerSlot ? 'pin' : 'prefer';
}

/** A plain directory, a bind or a block device, as opposed to NFS, CIFS, tmpfs and the like. */
function isOnNodeDisk({ volumeOptions }: Mount): boolean {
  const { name = '', options = {} } = volumeOptions?.driverConfig ?? {};
  if (name !== '' && name !== 'local') return false;
  const { type = '', device = '' } = options;
  return ['', 'none', 'bind'].includes(type) || device.startsWith('/dev/');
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

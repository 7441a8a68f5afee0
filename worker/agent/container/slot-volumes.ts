// Which data a task uses, and which of its anonymous and image volumes its slot keeps.

import { bindName, cleanPath, SCRATCH_PATH, slotVolumeName } from '../../../common/data-names.ts';
import { STACK_LABEL } from '../../../common/docker/api-stack.ts';
import { VOLUME_POLICY_LABEL } from '../../../common/docker/volume-policy.ts';
import { VOLUME_RECORD_LIMITS } from '../../../common/limits/volume-records.ts';
import type { Task, VolumeOwner } from '../../../proto/gen/swarm/objects.ts';
import type { Mount } from '../../../proto/gen/swarm/specs.ts';
import type { Container, MountPoint, StampUse } from '../../engine/types.ts';

export function ownerOf({ volumePlacement, serviceAnnotations, slot }: Task): VolumeOwner {
  return volumePlacement?.owner ?? { service: serviceAnnotations?.name ?? '', slot };
}

export function stackLabels({ serviceAnnotations }: Task): Record<string, string> {
  const stack = serviceAnnotations?.labels[STACK_LABEL];
  return stack ? { [STACK_LABEL]: stack } : {};
}

/** A task of a stack's long-running service that was scheduled below feature level 3. */
export function predatesSlotVolumes({
  volumePlacement,
  serviceAnnotations,
  jobIteration,
}: Task): boolean {
  const labels = serviceAnnotations?.labels ?? {};
  if (volumePlacement?.owner || jobIteration !== undefined) return false;
  return Boolean(labels[STACK_LABEL]) && labels[VOLUME_POLICY_LABEL] !== 'any';
}

/** By target: the slot volumes for those of a container's anonymous volumes that are kept. */
export function slotVolumesFor(task: Task, targets: readonly string[]): Map<string, string> {
  const { volumes = [], keepsImageVolumes = false } = task.volumePlacement ?? {};
  const isOlder = predatesSlotVolumes(task);
  const names = new Map(
    volumes.filter(({ target }) => target).map(({ name, target }) => [target, name]),
  );
  for (const target of targets.toSorted()) {
    if (names.has(target) || names.size >= VOLUME_RECORD_LIMITS.slotVolumes.max) continue;
    const mount = mountsOf(task).find((one) => cleanPath(one.target) === target);
    const isKept = mount
      ? isOlder && isPlainWritable(mount)
      : (isOlder || keepsImageVolumes) && !SCRATCH_PATH.test(target);
    if (isKept) names.set(target, slotVolumeName(ownerOf(task), target));
  }
  return names;
}

/** The volumes and bind sources whose stamps list the task's slot once its container has started. */
export function usesOf(task: Task, { mounts }: Container): StampUse[] {
  const { required = [], volumes = [] } = task.volumePlacement ?? {};
  const { service, slot } = ownerOf(task);
  const uses = new Map<string, StampUse>();
  for (const mount of mounts) {
    const name = dataName(mount);
    if (name === undefined) continue;
    // A templated path may differ for every task.
    const isLiteral = () => mountsOf(task).some(({ source }) => bindName(source) === name);
    if (mount.type === 'bind' && !(mount.readWrite && isLiteral())) continue;
    const isOfTask = name.includes(task.id) && !isNamedLiterally(task, name);
    const isOfSlot = name === slotVolumeName({ service, slot }, mount.destination);
    uses.set(name, {
      name,
      user:
        isOfTask && !isOfSlot ? undefined : { service, slot, isPinned: required.includes(name) },
      target: isOfSlot ? mount.destination : undefined,
    });
  }
  for (const { name, isPinned, target } of volumes)
    uses.set(name, { name, target, user: { service, slot, isPinned } });
  return [...uses.values()];
}

export function writtenBy({ mounts }: Container): string[] {
  return mounts.flatMap((mount) => (mount.readWrite ? (dataName(mount) ?? []) : []));
}

function dataName({ anonymous, name, source, type }: MountPoint): string | undefined {
  if (type === 'bind') return bindName(source);
  return type === 'volume' && !anonymous ? name : undefined;
}

function isNamedLiterally(task: Task, name: string): boolean {
  return mountsOf(task).some(({ source }) => cleanPath(source) === name);
}

function isPlainWritable({ readonly, volumeOptions }: Mount): boolean {
  if (readonly || volumeOptions?.labels[VOLUME_POLICY_LABEL] === 'any') return false;
  return Object.keys(volumeOptions?.driverConfig?.options ?? {}).length === 0;
}

function mountsOf({ spec }: Task): readonly Mount[] {
  return spec?.runtime?.$case === 'container' ? spec.runtime.container.mounts : [];
}

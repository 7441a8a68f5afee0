// Which data a task uses, and which of its anonymous and image volumes its slot keeps.

import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { bindName, cleanPath, SCRATCH_PATH, slotVolumeName } from '../../../common/data/names.ts';
import { VOLUME_POLICY_LABEL } from '../../../common/data/volume-policy.ts';
import { VOLUME_RECORD_LIMITS } from '../../../common/limits/volume-records.ts';
import { sidecarServiceName } from '../../../common/workloads/options/sidecars.ts';
import { sidecarsIn } from '../../../common/workloads/tasks/containers.ts';
import type { Task, VolumeOwner } from '../../../proto/gen/swarm/objects.ts';
import type { Mount } from '../../../proto/gen/swarm/specs.ts';
import { sidecarOf } from '../../engine/logs/kept/facts.ts';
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
export function slotVolumesFor(
  task: Task,
  targets: readonly string[],
  sidecar = '',
): Map<string, string> {
  const { volumes = [], keepsImageVolumes = false } = task.volumePlacement ?? {};
  const isOlder = predatesSlotVolumes(task);
  const nameAt = (target: string, of = sidecar) => slotVolumeName(namedAfter(task, of), target);
  const holderOf = (name: string, target: string) =>
    sidecarsIn(task.spec).find((one) => nameAt(target, one.name) === name)?.name ?? '';
  const names = new Map(
    volumes
      .filter(({ name, target }) => target && holderOf(name, target) === sidecar)
      .map(({ name, target }) => [target, name]),
  );
  for (const target of targets.toSorted()) {
    if (names.has(target) || names.size >= VOLUME_RECORD_LIMITS.slotVolumes.max) continue;
    const mount = mountsOf(task, sidecar).find((one) => cleanPath(one.target) === target);
    const isKept = mount
      ? isOlder && isPlainWritable(mount)
      : (isOlder || keepsImageVolumes) && !SCRATCH_PATH.test(target);
    if (isKept) names.set(target, nameAt(target));
  }
  return names;
}

/** The volumes and bind sources whose stamps list the task's slot once its container has started. */
export function usesOf(task: Task, container: Container): StampUse[] {
  const sidecar = sidecarOf(container);
  const { required = [], volumes = [] } = task.volumePlacement ?? {};
  const { service, slot } = ownerOf(task);
  const uses = new Map<string, StampUse>();
  for (const mount of container.mounts) {
    const name = dataName(mount);
    if (name === undefined) continue;
    // A templated path may differ for every task.
    const isLiteral = () => mountsOf(task, sidecar).some(({ source }) => bindName(source) === name);
    if (mount.type === 'bind' && !(mount.readWrite && isLiteral())) continue;
    const isOfTask = name.includes(task.id) && !isNamedLiterally(mountsOf(task, sidecar), name);
    const isOfSlot = name === slotVolumeName(namedAfter(task, sidecar), mount.destination);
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

/** The target of an anonymous or image volume that may hold data, and that no stack keeps. */
export function ephemeralVolumeOf(task: Task, container: Container): string | undefined {
  if (task.serviceAnnotations?.labels[STACK_LABEL]) return undefined;
  const mayHoldData = ({ anonymous, destination }: MountPoint) => {
    if (!anonymous) return false;
    const mount = mountsOf(task, sidecarOf(container)).find(
      ({ target }) => cleanPath(target) === destination,
    );
    return mount ? isPlainWritable(mount) : !SCRATCH_PATH.test(destination);
  };
  return container.mounts.find(mayHoldData)?.destination;
}

export function writtenBy({ mounts }: Container): string[] {
  return mounts.flatMap((mount) => (mount.readWrite ? (dataName(mount) ?? []) : []));
}

/** The data that a starting container writes to, and that is meant for one writer at a time. */
export function writtenAloneBy({ volumePlacement }: Task, container: Container): string[] {
  return writtenBy(container).filter(
    (name) => !volumePlacement?.volumes.some((use) => use.name === name && use.hasManyWriters),
  );
}

function dataName({ anonymous, name, source, type }: MountPoint): string | undefined {
  if (type === 'bind') return bindName(source);
  return type === 'volume' && !anonymous ? name : undefined;
}

function isNamedLiterally(mounts: readonly Mount[], name: string): boolean {
  return mounts.some(({ source }) => cleanPath(source) === name);
}

function isPlainWritable({ readonly, volumeOptions }: Mount): boolean {
  if (readonly || volumeOptions?.labels[VOLUME_POLICY_LABEL] === 'any') return false;
  return Object.keys(volumeOptions?.driverConfig?.options ?? {}).length === 0;
}

function namedAfter(task: Task, sidecar: string): VolumeOwner {
  const owner = ownerOf(task);
  const stack = task.serviceAnnotations?.labels[STACK_LABEL] ?? '';
  const name = sidecar || task.oneOff?.sidecar;
  return name ? { ...owner, service: sidecarServiceName(stack, name) } : owner;
}

function mountsOf({ spec }: Task, sidecar: string): readonly Mount[] {
  if (sidecar)
    return sidecarsIn(spec).find(({ name }) => name === sidecar)?.container?.mounts ?? [];
  return spec?.runtime?.$case === 'container' ? spec.runtime.container.mounts : [];
}

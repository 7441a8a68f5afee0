import type { Steps } from '../../../common/async/time-slices.ts';
import { containersIn } from '../../../common/workloads/tasks/containers.ts';
import type { ContainerSpec } from '../../../proto/gen/swarm/specs.ts';
import { knownSpecs } from '../../model/releases/facts.ts';
import { localOnlyImagesOf } from '../../model/specs/sidecars.ts';
import { hasEnded, isRunnable } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';

export interface UsedImage {
  readonly reference: string;
  readonly registryAuth: string;
  /** False if only a rollback or a later deploy needs it. */
  readonly isCurrent: boolean;
  /** A node has reported that no registry supplied it. */
  readonly isLocalOnly: boolean;
}

/** The images of all services, live tasks, stack revisions and pre-start steps. */
export function* usedImages(tx: ReadTx): Steps<UsedImage[]> {
  const images = new Map<string, Omit<UsedImage, 'isLocalOnly'>>();
  const localOnly = new Set<string>();
  const add = (containers: readonly ContainerSpec[], isCurrent: boolean) => {
    for (const { image, pullOptions } of containers) {
      if (!image || images.get(image)?.isCurrent) continue;
      images.set(image, {
        reference: image,
        registryAuth: pullOptions?.registryAuth ?? '',
        isCurrent,
      });
    }
  };
  for (const service of [...tx.all('service')]) {
    const { id, spec, stackStamp } = service;
    add(containersIn(spec?.task), !stackStamp?.preStartOf);
    for (const { task } of knownSpecs(service).slice(1)) add(containersIn(task), false);
    for (const task of tx.find('task', { serviceId: id })) {
      if (isRunnable(task) && !hasEnded(task)) add(containersIn(task.spec), true);
      for (const { image } of localOnlyImagesOf(task)) localOnly.add(image);
    }
    yield;
  }
  for (const { content } of [...tx.all('stackPart')]) {
    for (const { service } of content?.entries ?? []) {
      add([...containersIn(service?.spec?.task), ...(service?.preStart ?? [])], false);
    }
    yield;
  }
  return [...images.values()].map((one) => ({ ...one, isLocalOnly: localOnly.has(one.reference) }));
}

import type { Steps } from '../../common/async/time-slices.ts';
import type { ContainerSpec } from '../../proto/gen/swarm/specs.ts';
import { containerIn, containerOf } from '../model/specs.ts';
import { hasEnded, isRunnable } from '../model/tasks.ts';
import type { ReadTx } from '../store/types.ts';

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
  const localOnly = new Set<string | undefined>();
  const add = (container: ContainerSpec | undefined, isCurrent: boolean) => {
    if (!container?.image || images.get(container.image)?.isCurrent) return;
    const registryAuth = container.pullOptions?.registryAuth ?? '';
    images.set(container.image, { reference: container.image, registryAuth, isCurrent });
  };
  for (const { id, spec, previousSpec, stackStamp } of [...tx.all('service')]) {
    add(containerOf(spec), !stackStamp?.preStartOf);
    add(containerOf(previousSpec), false);
    for (const task of tx.find('task', { serviceId: id })) {
      if (isRunnable(task) && !hasEnded(task)) add(containerIn(task.spec), true);
      if (task.status?.container?.homemadeImageBytes) localOnly.add(containerIn(task.spec)?.image);
    }
    yield;
  }
  for (const { content } of [...tx.all('stackPart')]) {
    for (const { service } of content?.entries ?? []) {
      for (const one of [containerOf(service?.spec), ...(service?.preStart ?? [])]) add(one, false);
    }
    yield;
  }
  return [...images.values()].map((one) => ({ ...one, isLocalOnly: localOnly.has(one.reference) }));
}

import type { DistributionInspect } from '../../../../common/api/docker/distribution.ts';
import { taggedName } from '../../../../common/docker/images/pin.ts';
import { splitReference } from '../../../../common/docker/images/reference.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../proto/gen/swarm/types.ts';

/** The digest that running tasks have for a tag; of several, the one that was deployed last. */
export function runningDigest(
  tasks: Iterable<Task>,
  reference: string,
): DistributionInspect | undefined {
  if (reference.includes('@')) return undefined;
  const wanted = taggedName(reference);
  const oldest = new Map<string, Task>();
  for (const task of tasks) {
    const { spec, status } = task;
    // A spec can give a local-only image any name, so such a task says nothing about the tag.
    if (status?.state !== TaskState.RUNNING || status.container?.homemadeImageBytes) continue;
    const image = spec?.runtime?.$case === 'container' ? spec.runtime.container.image : '';
    const other = oldest.get(image);
    if (!other || createdAt(task) < createdAt(other)) oldest.set(image, task);
  }
  for (const [image, task] of [...oldest].sort(([, a], [, b]) => createdAt(b) - createdAt(a))) {
    const { tag, digest } = splitReference(image);
    if (!tag || !digest || taggedName(image) !== wanted) continue;
    const platforms = task.spec?.placement?.platforms;
    return {
      Descriptor: { mediaType: '', digest, size: 0 },
      Platforms: platforms?.length ? platforms : null,
    };
  }
  return undefined;
}

function createdAt({ meta }: Task): number {
  return meta?.createdAt?.getTime() ?? 0;
}

import { imageKey } from '../../../../common/docker/images/keys.ts';
import { containersIn } from '../../../../common/workloads/tasks/containers.ts';
import { knownSpecs } from '../../../model/releases/facts.ts';
import type { ReadTx } from '../../../store/types.ts';

/**
 * Those of a node's image keys that a service needs, now or after a rollback. The node asks with its own
 * keys because a digest is a capability: it must not learn those of other nodes' images.
 */
export function neededImages(tx: ReadTx, keys: readonly string[], isLocalOnly: boolean): string[] {
  const needed = new Set<string>();
  for (const { task } of [...tx.all('service')].flatMap(knownSpecs)) {
    for (const { image } of containersIn(task)) needed.add(imageKey(image));
  }
  // Ten revisions of registry images could fill a disk, and a rollback can pull those again.
  if (isLocalOnly) for (const image of revisionImages(tx)) needed.add(imageKey(image));
  return keys.filter((key) => needed.has(key));
}

function* revisionImages(tx: ReadTx): Generator<string> {
  for (const { content } of tx.all('stackPart')) {
    for (const { service } of content?.entries ?? []) {
      for (const { image } of containersIn(service?.spec?.task)) yield image;
      for (const { image } of service?.preStart ?? []) if (image) yield image;
    }
  }
}

import { imageKey } from '../../common/docker/image-keys.ts';
import type { ReadTx } from '../store/types.ts';

/**
 * Those of a node's image keys that a service needs, now or after a rollback. The node asks with its own
 * keys because a digest is a capability: it must not learn those of other nodes' images.
 */
export function neededImages(tx: ReadTx, keys: readonly string[]): string[] {
  const needed = new Set<string>();
  for (const { spec, previousSpec } of tx.all('service')) {
    for (const runtime of [spec?.task?.runtime, previousSpec?.task?.runtime]) {
      if (runtime?.$case === 'container') needed.add(imageKey(runtime.container.image));
    }
  }
  return keys.filter((key) => needed.has(key));
}

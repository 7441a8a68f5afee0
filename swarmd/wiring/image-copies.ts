import type { SwarmNodeApi } from '../api/index.ts';
import { ImageCopies } from '../image-copies/image-copies.ts';
import { imageKeeper } from '../image-copies/keep-image.ts';
import type { DaemonContext } from './context.ts';

export function createImageCopies(
  context: DaemonContext,
  node: SwarmNodeApi,
): ImageCopies | undefined {
  const { options, parts } = context;
  if (options.imageExchange !== 'true') return undefined;
  const keepImage = imageKeeper(node.engine, options.stateDir);
  return new ImageCopies({
    ...context.base('image-copies'),
    node,
    async keep(nodeId, image, signal) {
      if (nodeId === node.state().nodeId) return keepImage(image, signal);
      if (parts.clusterApi) return parts.clusterApi.copyImage(nodeId, image, signal);
      throw new Error('this manager cannot call other nodes: cluster-api is disabled');
    },
  });
}

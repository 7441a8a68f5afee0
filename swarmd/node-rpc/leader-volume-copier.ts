import { SwarmError } from '../../common/errors.ts';
import { containerIn, type ManagerApi, nodeName, tasksMounting } from '../../manager/index.ts';
import type { NodeApiClient } from './client.ts';
import { NodeVolumeCopier } from './volume-copier.ts';

interface Components {
  readonly hasClusterApi: boolean;
  /** Both are undefined until they have started. */
  readonly engines: () => Pick<NodeApiClient, 'request'> | undefined;
  readonly manager: () => ManagerApi | undefined;
}

/** The copier of this daemon's manager, which is created before the cluster API that it uses. */
export function leaderVolumeCopier(components: Components): NodeVolumeCopier {
  const { hasClusterApi, engines, manager } = components;
  return new NodeVolumeCopier({
    engines() {
      const started = engines();
      if (started) return started;
      throw hasClusterApi
        ? new SwarmError('SWM_UNAVAILABLE', 'the leader is still starting')
        : new SwarmError('SWM_FAILED_PRECONDITION', 'cluster-api is disabled on the leader');
    },
    imagesOf({ fromNodeId: nodeId, volume }) {
      const tasks = manager()?.readLocal((tx) => tasksMounting(tx, { nodeId, volume })) ?? [];
      return tasks.flatMap(({ spec }) => containerIn(spec)?.image ?? []);
    },
    nodeName: (id) => manager()?.readLocal((tx) => nodeName(tx, id)) ?? id,
  });
}

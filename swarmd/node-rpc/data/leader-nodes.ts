import { failedPrecondition, SwarmError } from '../../../common/base/errors.ts';
import { type ManagerApi, nodeName } from '../../../manager/index.ts';
import type { NodeApiClient } from '../client.ts';
import type { NodeAccess } from './node-session.ts';

export interface LeaderNodes {
  readonly hasClusterApi: boolean;
  /** Both are undefined until they have started. */
  readonly engines: () => Pick<NodeApiClient, 'request'> | undefined;
  readonly manager: () => ManagerApi | undefined;
}

/** For this daemon's manager, which is created before the cluster API that it uses. */
export function leaderNodeAccess({ hasClusterApi, engines, manager }: LeaderNodes): NodeAccess {
  return {
    engines() {
      const started = engines();
      if (started) return started;
      throw hasClusterApi
        ? new SwarmError('SWM_UNAVAILABLE', 'the leader is still starting')
        : failedPrecondition('cluster-api is disabled on the leader');
    },
    nodeName: (id) => manager()?.readLocal((tx) => nodeName(tx, id)) ?? id,
  };
}

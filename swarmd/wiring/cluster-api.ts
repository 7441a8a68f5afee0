import type { Engine } from '../../worker/index.ts';
import type { ApiServer, ListenAddress, SwarmNodeApi } from '../api/index.ts';
import { type ClusterApi, createClusterApi } from '../cluster-api/index.ts';
import { imageKeeper } from '../image-copies/keep-image.ts';
import type { DaemonContext } from './context.ts';
import type { Network } from './network.ts';

interface Dependencies {
  readonly network: Network;
  readonly engine: Engine;
  readonly node: SwarmNodeApi;
  readonly api: ApiServer;
}

export async function startClusterApi(
  context: DaemonContext,
  { network, engine, node, api }: Dependencies,
  listen: readonly ListenAddress[],
): Promise<ClusterApi | undefined> {
  const { audit, options } = context;
  if (options.clusterApi !== 'true') return undefined;
  const clusterApi = createClusterApi(
    {
      ...context.base('cluster-api'),
      node,
      audit,
      links: network.links,
      route: api.route,
      keepImage: imageKeeper(engine, options.stateDir),
      backupJobs: engine.backupJobs,
      standbys: engine.standbys,
      volumeTransfers: engine.volumeTransfers,
    },
    { listen },
  );
  await clusterApi.start();
  return clusterApi;
}

import { ownDiskWarnings } from '../../manager/index.ts';
import type { Engine } from '../../worker/index.ts';
import {
  type ApiServer,
  createApiServer,
  type ListenAddress,
  type SwarmNodeApi,
} from '../api/index.ts';
import { type ClusterApi, createClusterApi } from '../cluster-api/index.ts';
import { imageKeeper } from '../image-copies/keep-image.ts';
import { diskStateNow } from '../machine/disk-state.ts';
import { ProgramWarnings } from '../machine/program-warnings.ts';
import { metricsRoute } from '../metrics/index.ts';
import type { StaleMounts } from '../supervision/stale-mounts.ts';
import type { DaemonContext } from './context.ts';
import { createDataPorts, createMoveCheck } from './data-ports.ts';
import type { Network } from './network.ts';
import { recoveryOpener } from './recovery.ts';

export function createApi(
  context: DaemonContext,
  node: SwarmNodeApi,
  staleMounts: StaleMounts,
  listen: readonly ListenAddress[],
): ApiServer {
  const { audit, loopWatch, metrics, parts } = context;
  const { backupExecutor, keptCopies, standbyCopier } = createDataPorts(context);
  const base = context.base('api');
  const programs = new ProgramWarnings();
  return createApiServer(
    {
      ...base,
      node,
      audit,
      backupExecutor,
      standbyCopier,
      keptCopies,
      standbyVolumes: async () =>
        ((await parts.engine?.standbys.list()) ?? []).map(({ name }) => name),
      checkMove: createMoveCheck(context),
      readRemoteAudit: (request, queryFor) => parts.clusterApi?.readRemoteAudit(request, queryFor),
      warnings: async () => [
        ...ownDiskWarnings(await diskStateNow(base.clock, context.options.stateDir)),
        ...staleMounts.warnings(),
        ...(await programs.list({
          containerd: node.systemInfo().containerdVersion,
          runc: node.systemInfo().runcVersion,
        })),
        ...(parts.userApi?.warnings() ?? []),
      ],
      openRecovery: recoveryOpener(context),
      userApiHost: () => parts.userApi?.optionHost,
      findHostListeners: (request, ports) => parts.clusterApi?.findHostListeners(request, ports),
      entryProxies: (request) => parts.clusterApi?.entryProxies(request),
      peerImages: (request) => parts.clusterApi?.peerImages(request),
      clusterVolumes: (request) => parts.clusterApi?.volumes(request),
    },
    {
      listen,
      extend(app) {
        metricsRoute(metrics, loopWatch)(app);
        parts.dashboard?.addRoutes(app);
      },
    },
  );
}

interface ClusterApiParts {
  readonly network: Network;
  readonly engine: Engine;
  readonly node: SwarmNodeApi;
  readonly api: ApiServer;
}

export async function startClusterApi(
  context: DaemonContext,
  { network, engine, node, api }: ClusterApiParts,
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
      keptVolumes: engine.keptVolumes,
      standbys: engine.standbys,
      volumeTransfers: engine.volumeTransfers,
    },
    { listen },
  );
  await clusterApi.start();
  return clusterApi;
}

import { ownDiskWarnings } from '../../manager/index.ts';
import type { ApiComponents } from '../api/components.ts';
import { type ApiServer, createApiServer, type ListenAddress } from '../api/index.ts';
import { diskStateNow } from '../machine/disk-state.ts';
import { ProgramWarnings } from '../machine/program-warnings.ts';
import { metricsRoute } from '../metrics/index.ts';
import type { StaleMounts } from '../supervision/stale-mounts.ts';
import type { DaemonContext } from './context.ts';
import { createMoveCheck } from './data-ports.ts';
import { recoveryOpener } from './recovery.ts';

interface ApiParts extends Pick<ApiComponents, 'node' | 'backupExecutor' | 'standbyCopier'> {
  readonly staleMounts: StaleMounts;
}

export function createApi(
  context: DaemonContext,
  { node, staleMounts, backupExecutor, standbyCopier }: ApiParts,
  listen: readonly ListenAddress[],
): ApiServer {
  const { audit, loopWatch, metrics, parts } = context;
  const base = context.base('api');
  const programs = new ProgramWarnings();
  return createApiServer(
    {
      ...base,
      node,
      audit,
      backupExecutor,
      standbyCopier,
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

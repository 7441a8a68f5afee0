import { systemClock } from '../../common/async/clock.ts';
import { failedPrecondition, SwarmError } from '../../common/base/errors.ts';
import { containersIn } from '../../common/workloads/tasks/containers.ts';
import {
  type DataPorts,
  type ManagerApi,
  nodeName,
  tasksMounting,
  type VolumeCopier,
} from '../../manager/index.ts';
import type { NodeApiClient } from '../node-rpc/client.ts';
import { ResticExecutor } from '../node-rpc/data/backup-executor.ts';
import type { NodeAccess } from '../node-rpc/data/node-session.ts';
import { NodeStandbyCopier } from '../node-rpc/data/standby-copier.ts';
import { NodeVolumeCopier } from '../node-rpc/data/volume-copier.ts';
import type { DaemonContext } from './context.ts';
import { createClusterArchiver } from './recovery.ts';

interface LeaderNodes {
  readonly hasClusterApi: boolean;
  /** Both are undefined until they have started. */
  readonly engines: () => Pick<NodeApiClient, 'request'> | undefined;
  readonly manager: () => ManagerApi | undefined;
}

/** The adapters through which this daemon's manager reaches the nodes' data. */
export function createDataPorts(context: DaemonContext): DataPorts {
  const { parts } = context;
  const nodes = nodesOf(context);
  return {
    clusterArchiver: createClusterArchiver(context, leaderNodeAccess(nodes)),
    backupExecutor: new ResticExecutor({
      ...leaderNodeAccess(nodes),
      clock: systemClock,
      restic: () => parts.engine?.restic,
    }),
    standbyCopier: new NodeStandbyCopier(leaderNodeAccess(nodes)),
    volumeCopier: leaderVolumeCopier(nodes),
  };
}

/** The check that begins a move, for a dry run: it prefetches no image. Undefined without the cluster API. */
export function createMoveCheck(context: DaemonContext): VolumeCopier['check'] | undefined {
  const nodes = nodesOf(context);
  if (!nodes.hasClusterApi) return undefined;
  const copier = new NodeVolumeCopier({ ...leaderNodeAccess(nodes), imagesOf: () => [] });
  return (transfer, signal) => copier.check(transfer, signal);
}

function nodesOf({ parts, options }: DaemonContext): LeaderNodes {
  return {
    hasClusterApi: options.clusterApi === 'true',
    engines: () => parts.clusterApi?.engines,
    manager: () => parts.node?.manager,
  };
}

function leaderVolumeCopier(nodes: LeaderNodes): NodeVolumeCopier {
  return new NodeVolumeCopier({
    ...leaderNodeAccess(nodes),
    imagesOf({ fromNodeId: nodeId, volume }) {
      const tasks = nodes.manager()?.readLocal((tx) => tasksMounting(tx, { nodeId, volume })) ?? [];
      return tasks.flatMap(({ spec }) => containersIn(spec).map(({ image }) => image));
    },
  });
}

/** For this daemon's manager, which is created before the cluster API that it uses. */
function leaderNodeAccess({ hasClusterApi, engines, manager }: LeaderNodes): NodeAccess {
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

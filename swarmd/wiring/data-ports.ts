import { systemClock } from '../../common/async/clock.ts';
import { failedPrecondition, SwarmError } from '../../common/base/errors.ts';
import { containersIn } from '../../common/workloads/tasks/containers.ts';
import { type DataPorts, nodeName, tasksMounting, type VolumeCopier } from '../../manager/index.ts';
import { ResticExecutor } from '../node-rpc/data/backup-executor.ts';
import { keptCopyPort } from '../node-rpc/data/kept-copies.ts';
import type { NodeAccess } from '../node-rpc/data/node-session.ts';
import { NodeStandbyCopier } from '../node-rpc/data/standby-copier.ts';
import { NodeVolumeCopier } from '../node-rpc/data/volume-copier.ts';
import type { DaemonContext } from './context.ts';
import { createClusterArchiver } from './recovery.ts';

/** The adapters through which this daemon's manager reaches the nodes' data. */
export function createDataPorts(context: DaemonContext): DataPorts {
  const { parts } = context;
  const nodes = leaderNodeAccess(context);
  return {
    clusterArchiver: createClusterArchiver(context, nodes),
    backupExecutor: new ResticExecutor({
      ...nodes,
      clock: systemClock,
      restic: () => parts.engine?.restic,
    }),
    keptCopies: keptCopyPort(nodes),
    standbyCopier: new NodeStandbyCopier(nodes),
    volumeCopier: leaderVolumeCopier(context),
  };
}

/** The check that begins a move, for a dry run: it prefetches no image. Undefined without the cluster API. */
export function createMoveCheck(context: DaemonContext): VolumeCopier['check'] | undefined {
  if (context.options.clusterApi !== 'true') return undefined;
  const copier = new NodeVolumeCopier({ ...leaderNodeAccess(context), imagesOf: () => [] });
  return (transfer, signal) => copier.check(transfer, signal);
}

function leaderVolumeCopier(context: DaemonContext): NodeVolumeCopier {
  return new NodeVolumeCopier({
    ...leaderNodeAccess(context),
    imagesOf({ fromNodeId: nodeId, volume }) {
      const manager = context.parts.node?.manager;
      const tasks = manager?.readLocal((tx) => tasksMounting(tx, { nodeId, volume })) ?? [];
      return tasks.flatMap(({ spec }) => containersIn(spec).map(({ image }) => image));
    },
  });
}

/** For this daemon's manager, which is created before the cluster API that it uses. */
function leaderNodeAccess({ options, parts }: DaemonContext): NodeAccess {
  return {
    engines() {
      if (parts.clusterApi) return parts.clusterApi.engines;
      throw options.clusterApi === 'true'
        ? new SwarmError('SWM_UNAVAILABLE', 'the leader is still starting')
        : failedPrecondition('cluster-api is disabled on the leader');
    },
    nodeName: (id) => parts.node?.manager?.readLocal((tx) => nodeName(tx, id)) ?? id,
  };
}

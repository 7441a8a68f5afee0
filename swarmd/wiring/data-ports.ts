import { systemClock } from '../../common/async/clock.ts';
import { containersIn } from '../../common/workloads/tasks/containers.ts';
import { type DataPorts, tasksMounting, type VolumeCopier } from '../../manager/index.ts';
import { ResticExecutor } from '../node-rpc/data/backup-executor.ts';
import { type LeaderNodes, leaderNodeAccess } from '../node-rpc/data/leader-nodes.ts';
import { NodeStandbyCopier } from '../node-rpc/data/standby-copier.ts';
import { NodeVolumeCopier } from '../node-rpc/data/volume-copier.ts';
import type { DaemonContext } from './context.ts';
import { createClusterArchiver } from './recovery.ts';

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

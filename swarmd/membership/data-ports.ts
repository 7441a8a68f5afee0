import { systemClock } from '../../common/async/clock.ts';
import type { DataPorts } from '../../manager/index.ts';
import type { DaemonContext } from '../daemon-context.ts';
import { ResticExecutor } from '../node-rpc/backup-executor.ts';
import { leaderNodeAccess } from '../node-rpc/leader-nodes.ts';
import { leaderVolumeCopier } from '../node-rpc/leader-volume-copier.ts';
import { NodeStandbyCopier } from '../node-rpc/standby-copier.ts';
import { createClusterArchiver } from '../recovery/wiring.ts';

/** The adapters through which this daemon's manager reaches the nodes' data. */
export function createDataPorts(context: DaemonContext): DataPorts {
  const { parts, options } = context;
  const nodes = {
    hasClusterApi: options.clusterApi === 'true',
    engines: () => parts.clusterApi?.engines,
    manager: () => parts.node?.manager,
  };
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

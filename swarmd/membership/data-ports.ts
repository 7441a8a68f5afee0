import type { DataPorts } from '../../manager/index.ts';
import type { DaemonContext } from '../daemon-context.ts';
import { leaderVolumeCopier } from '../node-rpc/leader-volume-copier.ts';

/** The adapters through which this daemon's manager reaches the nodes' data. */
export function createDataPorts({ parts, options }: DaemonContext): DataPorts {
  const nodes = {
    hasClusterApi: options.clusterApi === 'true',
    engines: () => parts.clusterApi?.engines,
    manager: () => parts.node?.manager,
  };
  return {
    volumeCopier: leaderVolumeCopier(nodes),
  };
}

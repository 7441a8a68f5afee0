// The code behind both ports is loaded on first use.

import { SwarmError } from '../../common/base/errors.ts';
import type { ClusterArchiver } from '../../manager/index.ts';
import type { OpenRecovery } from '../api/recovery.ts';
import { recoveryDir } from '../membership/node-files.ts';
import type { NodeAccess } from '../node-rpc/data/node-session.ts';
import type { OpenRepository } from '../recovery/archiver.ts';
import type { DaemonContext } from './context.ts';

export function createClusterArchiver(context: DaemonContext, nodes: NodeAccess): ClusterArchiver {
  return {
    async backUp(target, runId, options) {
      const { backUpCluster } = await import('../recovery/archiver.ts');
      const { imageAccess } = await import('../recovery/node-images.ts');
      const parts = partsOf(context);
      const { node } = parts;
      if (!node.manager) throw starting();
      const components = {
        ...parts,
        manager: node.manager,
        nodeId: node.state().nodeId,
        registry: node.engine.images,
        images: (signal: AbortSignal) => imageAccess({ ...parts, ...nodes }, signal),
      };
      return backUpCluster(components, target, runId, options);
    },
  };
}

export function recoveryOpener(context: DaemonContext): OpenRecovery {
  return async (request) => {
    const { ClusterRecovery } = await import('../recovery/recover.ts');
    const scratchDir = recoveryDir(context.options.stateDir);
    return new ClusterRecovery({ ...partsOf(context), scratchDir }, request);
  };
}

function partsOf(context: DaemonContext) {
  const { engine, node } = context.parts;
  if (!engine || !node) throw starting();
  const repository: OpenRepository = (target, kind) => engine.restic.open(target, kind);
  return { ...context.base('recovery'), node, repository };
}

function starting(): SwarmError {
  return new SwarmError('SWM_UNAVAILABLE', 'the daemon is starting');
}

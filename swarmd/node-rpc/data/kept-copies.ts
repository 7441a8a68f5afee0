import type { KeptCopyPort } from '../../../common/data/kept-copies.ts';
import { KEPT_PATH } from '../protocol.ts';
import type { KeptRequest } from '../server/kept.ts';
import { type NodeAccess, readJob, withNodeSession } from './node-session.ts';

export function keptCopyPort(nodes: NodeAccess): KeptCopyPort {
  return (nodeId, signal, onHeartbeat) => {
    const job = <T>(request: KeptRequest): Promise<T> =>
      withNodeSession(nodes, signal, async (call) =>
        readJob<T>(
          await call(nodeId, KEPT_PATH, JSON.stringify(request)),
          nodes.nodeName(nodeId),
          onHeartbeat,
        ),
      );
    return {
      measure: (...args) => job({ step: 'measure', args }),
      scan: (...args) => job({ step: 'scan', args }),
      pin: (...args) => job({ step: 'pin', args }),
      unpin: (...args) => job({ step: 'unpin', args }),
      remove: (...args) => job({ step: 'remove', args }),
    };
  };
}

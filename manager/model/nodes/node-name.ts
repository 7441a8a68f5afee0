import type { ReadTx } from '../../store/types.ts';

/** For messages: the node's host name, or its id if it has none or was removed. */
export function nodeName(tx: ReadTx, nodeId: string): string {
  return tx.get('node', nodeId)?.description?.hostname || nodeId;
}

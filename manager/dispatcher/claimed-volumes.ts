import { isActive } from '../store/moves.ts';
import type { ReadTx } from '../store/types.ts';

/** A node's volumes that an existing service owns, or that are being moved. */
export function claimedVolumes(tx: ReadTx, nodeId: string): string[] {
  const exists = (name: string) => tx.find('service', { name }).length > 0;
  const owned = tx
    .find('claim', { nodeId })
    .filter(({ owners }) => owners.some(({ service }) => exists(service)));
  const moves = tx.find('move', { nodeId }).filter(isActive);
  return [...owned.map(({ volume }) => volume), ...moves.flatMap(({ volumes }) => volumes)];
}

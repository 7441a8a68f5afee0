import type { Tables } from '../store/table.ts';

/** Volumes may have been created or moved since the backup, so only the nodes know where data is. */
export function markVolumesUnreported({ node: nodes }: Tables): void {
  for (const node of [...nodes.values()]) nodes.set({ ...node, volumesUnreported: true });
}

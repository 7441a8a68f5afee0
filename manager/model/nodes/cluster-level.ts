import { FEATURE_LEVEL } from '../../../common/base/version.ts';
import { levelOf } from '../../../common/cluster/feature-level.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';

/** The lowest level among the managers, which is at most that of this one. */
export function clusterLevel(tx: ReadTx): number {
  let level = FEATURE_LEVEL;
  for (const node of tx.find('node', { mayLead: true }))
    level = Math.min(level, levelOf(node.description) ?? level);
  return level;
}

/** The level that every manager must have. It never falls. */
export function requiredLevel(tx: ReadTx): number {
  const [cluster] = tx.all('cluster');
  return cluster?.requiredFeatureLevel ?? 0;
}

export function supportsLevel(tx: ReadTx, level: number): boolean {
  return requiredLevel(tx) >= level || clusterLevel(tx) >= level;
}

export function raiseRequiredLevel(tx: WriteTx, level: number): void {
  const [cluster] = tx.all('cluster');
  if (!cluster || level <= requiredLevel(tx)) return;
  tx.update('cluster', { ...cluster, requiredFeatureLevel: level });
}

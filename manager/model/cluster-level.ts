import { levelOf } from '../../common/feature-level.ts';
import { FEATURE_LEVEL } from '../../common/version.ts';
import type { Node } from '../../proto/gen/swarm/objects.ts';
import { NodeRole } from '../../proto/gen/swarm/types.ts';
import type { ReadTx, WriteTx } from '../store/types.ts';

/** The lowest level among the managers, which is at most that of this one. */
export function clusterLevel(tx: ReadTx): number {
  let level = FEATURE_LEVEL;
  for (const node of tx.all('node'))
    if (mayLead(node)) level = Math.min(level, levelOf(node.description) ?? level);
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

/** A manager that is down counts too, since it can lead when it returns. */
export function mayLead({ role, spec }: Node): boolean {
  return role === NodeRole.MANAGER || spec?.desiredRole === NodeRole.MANAGER;
}

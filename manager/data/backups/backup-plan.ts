import { conflict, failedPrecondition, SwarmError } from '../../../common/base/errors.ts';
import { levelOf } from '../../../common/cluster/feature-level.ts';
import {
  BackupRun,
  type RunVolume,
  BackupRun_Type as Type,
} from '../../../proto/gen/swarm/backups.ts';
import { supportsLevel } from '../../model/nodes/cluster-level.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { isDown } from '../../model/nodes/nodes.ts';
import {
  isPerNodeVolume,
  nodeCopies,
  PER_NODE_FEATURE_LEVEL,
  perNodeGroup,
} from '../../model/volumes/copies/per-node.ts';
import {
  groupSnapshot,
  membersOf,
  type SnapshotObstacle,
  type SnapshotPlan,
  snapshotPlan,
} from '../../model/volumes/copies/snapshot-group.ts';
import { beingRestored, restoreOf } from '../../model/volumes/restores.ts';
import type { ReadTx } from '../../store/types.ts';
import { stackOfCopy } from './access.ts';
import { commonStack } from './records.ts';

/** `snapshotPlan`, unless a restore is about to replace one of the volumes. */
function backupSnapshot(tx: ReadTx, volume: string): SnapshotPlan {
  for (const name of membersOf(tx, volume)) {
    const restore = restoreOf(tx, name);
    if (restore) return { obstacle: beingRestored(restore, name), hasData: true };
  }
  return snapshotPlan(tx, volume, 'backup');
}

/** An older node would not tag the series, and retention would then mix the nodes' backups. */
function isOutdated(tx: ReadTx, nodeId: string): boolean {
  return (levelOf(tx.get('node', nodeId)?.description) ?? 0) < PER_NODE_FEATURE_LEVEL;
}

/** A hold keeps a node's copies from being snapshotted while a restore replaces them. */
function nodeSnapshot(tx: ReadTx, volume: string, nodeId: string): SnapshotPlan {
  if (isOutdated(tx, nodeId)) {
    const obstacle = `node ${nodeName(tx, nodeId)} cannot back up a per-node volume: upgrade swarmd on that node`;
    return { obstacle, hasData: true };
  }
  const volumes = perNodeGroup(tx, volume).filter((name) =>
    nodeCopies(tx, name).some((claim) => claim.nodeId === nodeId),
  );
  return groupSnapshot(tx, volume, { nodeId, volumes }, 'backup');
}

/** One run covers all nodes, so that they share a schedule and its status. Undefined without a copy. */
function planPerNode(tx: ReadTx, volume: string, target: string): BackupRun | undefined {
  if (!supportsLevel(tx, PER_NODE_FEATURE_LEVEL) || !isPerNodeVolume(tx, volume)) return undefined;
  const volumes = perNodeGroup(tx, volume).flatMap((name) =>
    nodeCopies(tx, name).map(({ nodeId }) => ({
      name,
      nodeId,
      stack: stackOfCopy(tx, nodeId, name),
    })),
  );
  const [first, second] = volumes.filter(({ name }) => name === volume);
  if (!first || (!second && isOutdated(tx, first.nodeId))) return undefined;
  return BackupRun.fromPartial({ type: Type.BACKUP, target, volumes, stack: commonStack(volumes) });
}

/** The run, without an ID, that backs up the group of `volume`, or else the cluster's state. */
export function planBackup(
  tx: ReadTx,
  volume: string,
  target: string,
): BackupRun | SnapshotObstacle {
  if (!volume) return BackupRun.fromPartial({ type: Type.CLUSTER_BACKUP, target });
  const perNode = planPerNode(tx, volume, target);
  if (perNode) return perNode;
  const plan = backupSnapshot(tx, volume);
  if ('obstacle' in plan) return plan;
  const { nodeId } = plan;
  const volumes = plan.request.volumes.map(({ name }) => ({
    name,
    stack: stackOfCopy(tx, nodeId, name),
  }));
  return BackupRun.fromPartial({
    type: Type.BACKUP,
    target,
    nodeId,
    volumes,
    stack: commonStack(volumes),
  });
}

/** The snapshot of a run's volumes on one node. Throws unless it covers the volumes and owners that were authorized. */
export function currentSnapshot(
  tx: ReadTx,
  volumes: readonly RunVolume[],
): Exclude<SnapshotPlan, SnapshotObstacle> {
  const [{ name: first = '', nodeId = '' } = {}] = volumes;
  const plan = nodeId ? nodeSnapshot(tx, first, nodeId) : backupSnapshot(tx, first);
  // A node that is down must not delay the copies on the others.
  if ('obstacle' in plan && nodeId && isDown(tx.get('node', nodeId)))
    throw failedPrecondition(plan.obstacle, 'Start the node, or remove it from the swarm.');
  // Retryable: a node that has just registered, or the end of a move, takes only seconds.
  if ('obstacle' in plan) throw new SwarmError('SWM_UNAVAILABLE', plan.obstacle);
  const names = plan.request.volumes.map(({ name }) => name);
  const isUnchanged = ({ name, stack }: RunVolume) =>
    names.includes(name) && stackOfCopy(tx, plan.nodeId, name) === stack;
  if (names.length === volumes.length && volumes.every(isUnchanged)) return plan;
  throw conflict(
    "the service's volumes or their owners changed after the backup was queued",
    'Start the backup again.',
  );
}

import { failedPrecondition, type SwarmError } from '../../common/base/errors.ts';
import {
  describeNodes,
  MIN_COMPATIBLE_LEVEL,
  type NodeRelease,
  releaseOf,
  requireManagerLevel,
  runningReleaseOf,
} from '../../common/cluster/feature-level.ts';
import type { Node } from '../../proto/gen/swarm/objects.ts';
import type { NodeSpec } from '../../proto/gen/swarm/specs.ts';
import { NodeRole, NodeState } from '../../proto/gen/swarm/types.ts';
import { clusterLevel, raiseRequiredLevel, requiredLevel } from '../model/nodes/cluster-level.ts';
import { mayLead } from '../store/index-keys.ts';
import type { Kind, ObjectTypes, ReadTx, WriteTx } from '../store/types.ts';
import { FEATURES, type Feature, featuresOf } from './features.ts';

/** The features that stored objects use now. */
export function featuresInUse(tx: ReadTx): Feature[] {
  return FEATURES.filter(({ kind, isUsedBy }) => [...tx.all(kind)].some(isUsedBy));
}

type Requirement = Pick<Feature, 'name' | 'level' | 'scope'>;

/** An object before and after a request. */
interface Change<K extends Kind> {
  readonly before: ObjectTypes[K] | undefined;
  readonly after: ObjectTypes[K];
}

/** The features that a request adds. Throws SWM_FAILED_PRECONDITION with the nodes to upgrade. */
export function checkFeatures<K extends Kind>(tx: ReadTx, kind: K, change: Change<K>): Feature[] {
  const stored = featuresOf(kind, change.before);
  const added = featuresOf(kind, change.after).filter((feature) => !stored.includes(feature));
  for (const feature of added) requireLevel(tx, feature);
  return added;
}

/** Throws SWM_FAILED_PRECONDITION with the nodes to upgrade. */
export function requireLevel(tx: ReadTx, requirement: Requirement): void {
  const { scope, level } = requirement;
  const outdated = concerned(tx, scope).filter((node) => node.level < level);
  if (outdated.length > 0) throw upgradeNeeded(requirement, outdated);
}

/** `checkFeatures`, and records their level. */
export function admitFeatures<K extends Kind>(tx: WriteTx, kind: K, change: Change<K>): void {
  for (const { level } of checkFeatures(tx, kind, change)) raiseRequiredLevel(tx, level);
}

/** Records the level of what releases stored that did not record it, if all managers have that level. */
export function recordStoredFeatures(tx: WriteTx): void {
  const supported = clusterLevel(tx);
  for (const { level } of featuresInUse(tx)) if (level <= supported) raiseRequiredLevel(tx, level);
}

/** Throws SWM_FAILED_PRECONDITION when `spec` promotes a node whose release is too old for a manager. */
export function checkPromotion(tx: ReadTx, node: Node, spec: NodeSpec): void {
  if (spec.desiredRole !== NodeRole.MANAGER || node.spec?.desiredRole === NodeRole.MANAGER) return;
  const release = releaseOf(node);
  if (!release) return;
  // An incompatible node could not fetch its manager certificate.
  const required = Math.max(MIN_COMPATIBLE_LEVEL, requiredLevel(tx));
  requireManagerLevel(`node ${describeNodes([release])}`, release.level, required);
}

/** The same for a node that asks to join Raft. Both builds of 0.1.0 ask without a `level`. */
export function checkRaftJoin(tx: ReadTx, nodeId: string, level: number | undefined): void {
  const node = tx.get('node', nodeId);
  const known = level ?? (node && runningReleaseOf(node)?.level);
  requireManagerLevel(`node ${nodeId}`, known, requiredLevel(tx));
}

/** A worker that is down does not count. */
function concerned(tx: ReadTx, scope: Feature['scope']): NodeRelease[] {
  const counts = (node: Node) =>
    mayLead(node) || (scope === 'nodes' && node.status?.state !== NodeState.DOWN);
  return [...tx.all('node')].filter(counts).flatMap((node) => releaseOf(node) ?? []);
}

function upgradeNeeded(
  { name, level, scope }: Requirement,
  nodes: readonly NodeRelease[],
): SwarmError {
  return failedPrecondition(
    `${name} requires feature level ${level} on all ${scope}: upgrade ${describeNodes(nodes)}`,
    'Demote and remove any node that is permanently lost.',
  );
}

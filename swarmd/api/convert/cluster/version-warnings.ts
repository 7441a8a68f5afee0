import {
  describeNodes,
  INCOMPATIBLE_RELEASE,
  isIncompatible,
  type NodeRelease,
  runningReleaseOf,
  THIS_RELEASE,
} from '../../../../common/cluster/feature-level.ts';
import { featuresInUse, type ReadTx, requiredLevel } from '../../../../manager/index.ts';
import type { SessionState } from '../../../../worker/index.ts';

/** What a manager knows of releases that do not go together. `self` is its node id. */
export function clusterVersionWarnings(tx: ReadTx, self: string): string[] {
  const nodes = [...tx.all('node')].flatMap((node): NodeRelease[] => {
    // Without a leader, the record of this node may predate its upgrade.
    if (node.id === self) return [{ name: node.description?.hostname || self, ...THIS_RELEASE }];
    const release = runningReleaseOf(node);
    return release ? [release] : [];
  });
  const compatible = nodes.filter((node) => !isIncompatible(node));
  return [
    ...splitWarnings(nodes.filter(isIncompatible), compatible),
    ...missingFeatureWarnings(tx, nodes),
  ];
}

/** What a worker knows of the same, from its session. */
export function sessionVersionWarnings(
  session: Pick<SessionState, 'node' | 'incompatibleNodes'> | undefined,
): string[] {
  const description = session?.node?.description;
  if (!description) return [];
  // This node sent a proof, and only an incompatible manager drops it.
  const isProofDropped = description.gossipProof.length === 0;
  const names = isProofDropped ? ['a manager of this swarm'] : (session.incompatibleNodes ?? []);
  return splitWarnings(
    names.map((name) => ({ name, ...INCOMPATIBLE_RELEASE })),
    [{ name: description.hostname, ...THIS_RELEASE }],
  );
}

function splitWarnings(old: readonly NodeRelease[], others: readonly NodeRelease[]): string[] {
  if (old.length === 0) return [];
  return [
    `${describeNodes(old)} cannot talk to ${describeNodes(others)}: their releases use different ` +
      'gossip protocols, so overlay networks and published ports do not work between them. ' +
      'Upgrade all nodes.',
  ];
}

/** A worker may join, return or be downgraded after a feature was admitted. */
function missingFeatureWarnings(tx: ReadTx, nodes: readonly NodeRelease[]): string[] {
  const required = requiredLevel(tx);
  if (nodes.every(({ level }) => level >= required)) return [];
  return featuresInUse(tx).flatMap(({ name, level, scope }) => {
    const outdated = nodes.filter((node) => node.level < level);
    if (scope !== 'nodes' || outdated.length === 0) return [];
    return `this swarm uses ${name}, which requires feature level ${level}: upgrade ${describeNodes(outdated)}`;
  });
}

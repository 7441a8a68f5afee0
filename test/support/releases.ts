import { FEATURE_LEVEL, VERSION } from '../../common/base/version.ts';
import { Node } from '../../proto/gen/swarm/objects.ts';
import { NodeRole, NodeState } from '../../proto/gen/swarm/types.ts';

const gossipProof = Buffer.from('proof');

/** What tells the descriptions of the releases apart. */
export const DESCRIPTIONS = {
  '582bb62b': { engine: { engineVersion: '0.1.0' } },
  '333c462d': { engine: { engineVersion: '0.1.0' }, gossipProof },
  current: { engine: { engineVersion: VERSION }, gossipProof, featureLevel: FEATURE_LEVEL },
};

/** A registered node of a release. It is a manager if its name says so. */
export function nodeOfRelease(
  name: string,
  release: keyof typeof DESCRIPTIONS,
  state = NodeState.READY,
): Node {
  const role = name.startsWith('manager') ? NodeRole.MANAGER : NodeRole.WORKER;
  return Node.fromPartial({
    id: name,
    role,
    spec: { annotations: {}, desiredRole: role },
    status: { state },
    description: { hostname: name, ...DESCRIPTIONS[release] },
  });
}

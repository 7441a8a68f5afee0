// Why a task cannot have its data, as "problem: remedy".

import { truncatedList } from '../../../common/base/text.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import type { Node, VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { nodeName } from '../nodes/node-name.ts';
import { policiesOf } from './copies/protection.ts';
import {
  copyState,
  generationsOf,
  highestGeneration,
  isOnLostNode,
  isRewound,
} from './copy-state.ts';
import { claimName } from './resolve-claim.ts';

const NODES_SHOWN = 10;

/** `volume data`, or `bind source /srv/data`. */
export function describeData(name: string): string {
  return `${isBindName(name) ? 'bind source' : 'volume'} ${name}`;
}

export function severalCopies(tx: ReadTx, name: string, copies: readonly VolumeClaim[]): string {
  const nodes = copies.map(({ nodeId }) => nodeName(tx, nodeId)).sort();
  const where = truncatedList(nodes, NODES_SHOWN);
  return `${describeData(name)} has several copies, on ${where}: choose one with "swarmctl volume adopt NODE/${name}"`;
}

export function unreportedNode(tx: ReadTx, name: string, { id, status }: Node): string {
  const node = nodeName(tx, id);
  const problem = `${describeData(name)} may be on ${node}, which has not reported its volumes`;
  if (status?.state !== NodeState.DOWN) return `${problem}: wait for the node`;
  const create = isBindName(name) ? '' : `, or start empty with "swarmctl volume create ${name}"`;
  return `${problem} and is down: start the node, or run "swarmctl node rm ${id}"${create}`;
}

export function unheardNode(tx: ReadTx, claim: VolumeClaim, node: Node): string {
  const name = nodeName(tx, node.id);
  const problem = `${describeData(claim.volume)} may have a newer copy on ${name}, which has not reported since the cluster's state was restored`;
  if (node.status?.state !== NodeState.DOWN) return `${problem}: wait for the node`;
  return `${problem}: start the node, run "swarmctl node rm ${node.id}" if it is gone, or continue from this copy with "swarmctl volume adopt ${claimName(tx, claim)}"`;
}

/** The remedy for a lost volume that has a standby copy or a backup. */
export function recoveryRemedy(tx: ReadTx, volume: string): string | undefined {
  const { standby, backups } = tx.get('protection', volume) ?? {};
  if (standby?.copy) return `use its standby copy with "swarmctl volume promote ${volume}"`;
  // A restored store may not know of the latest backups.
  const mayHaveBackup = backups?.lastSuccessAt ?? policiesOf(tx.get('protection', volume)).backup;
  return mayHaveBackup && `restore it with "swarmctl backup restore ${volume}"`;
}

/** The remedy for a lost volume of which a move or a promotion has left a stale copy. */
export function earlierCopyRemedy(tx: ReadTx, claim: VolumeClaim): string | undefined {
  const [stale] = generationsOf(tx, claim)
    .filter((one) => copyState(one) === 'stale' && !one.isReleased && !isOnLostNode(tx, one))
    .sort((a, b) => highestGeneration(b) - highestGeneration(a));
  return stale && `go back to an earlier copy with "swarmctl volume adopt ${claimName(tx, stale)}"`;
}

export function unusableCopy(
  tx: ReadTx,
  claim: VolumeClaim,
  [rival]: readonly VolumeClaim[],
): string {
  const data = describeData(claim.volume);
  const [node, copy] = [nodeName(tx, claim.nodeId), claimName(tx, claim)];
  const adopt = `"swarmctl volume adopt ${rival ? claimName(tx, rival) : copy}"`;
  const release = `or give up the data with "swarmctl volume release ${copy}"`;
  const restore = isBindName(claim.volume)
    ? 'restore its files'
    : (recoveryRemedy(tx, claim.volume) ?? `restore it with "swarmctl volume import ${copy}"`);
  if (claim.isMissing) {
    const remedy = earlierCopyRemedy(tx, claim);
    const earlier = remedy ? `${remedy}, or ` : '';
    const other = rival ? `use another copy with ${adopt}, or ` : earlier;
    return `${data} is missing on ${node}: ${other}${restore}, ${release}`;
  }
  if (isRewound(claim)) {
    const newer = recoveryRemedy(tx, claim.volume) ?? 'bring back the newer disk';
    return `${data} on ${node} is behind its latest state, as after a boot from an older disk image: ${newer}, or continue from the older data with "swarmctl volume adopt ${copy}"`;
  }
  if (claim.isReplaced) {
    return `${data} on ${node} was replaced by other data: ${restore}, or run ${adopt}`;
  }
  const state =
    copyState(claim) === 'moving'
      ? 'is part of a move whose outcome is unknown'
      : 'is stale, and no node has reported the current copy';
  return `${data} on ${node} ${state}: start or join the other node, and wait for its report. If that does not help, run ${adopt} and lose any later writes, ${release}`;
}

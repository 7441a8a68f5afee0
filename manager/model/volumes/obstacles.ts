// Why a task cannot have its data, as "problem: remedy".

import type { Advice } from '../../../common/api/health/remedies.ts';
import { truncatedList } from '../../../common/base/text.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import { advise, alternatives } from '../../../common/remedies/advise.ts';
import { COMMANDS, command } from '../../../common/remedies/commands.ts';
import type { CommandRemedy } from '../../../common/remedies/remedy.ts';
import type { Node, VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { nodeName } from '../nodes/node-name.ts';
import { isDown } from '../nodes/nodes.ts';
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

export interface DataObstacle {
  /** "problem: remedy". Task errors and backup records store it, so it has no remedy that is delayed. */
  readonly text: string;
  readonly remedy: Advice;
  readonly lastResort?: LastResort | undefined;
}

/** The ways to go on without a node that is down. Findings offer each when it is due. */
export interface LastResort {
  readonly node: Node;
  readonly remedies: readonly CommandRemedy[];
}

export function dataObstacle(
  problem: string,
  remedy: Advice,
  lastResort?: LastResort,
): DataObstacle {
  const { advice: atOnce } = alternatives(
    lastResort?.remedies.filter(({ action }) => !COMMANDS[action].isDelayed) ?? [],
  );
  return {
    text: `${problem}: ${remedy.advice}${atOnce && `; if the node is lost, ${atOnce}`}`,
    remedy,
    lastResort,
  };
}

/** A node that is down may only be rebooting. */
export function awaitingNode(
  problem: string,
  node: Node,
  remedies: readonly CommandRemedy[],
): DataObstacle {
  return node.status?.state === NodeState.DOWN
    ? dataObstacle(problem, advise`start the node`, { node, remedies })
    : dataObstacle(problem, advise`wait for the node`);
}

/** `volume data`, or `bind source /srv/data`. */
export function describeData(name: string): string {
  return `${isBindName(name) ? 'bind source' : 'volume'} ${name}`;
}

export function severalCopies(
  tx: ReadTx,
  name: string,
  copies: readonly VolumeClaim[],
): DataObstacle {
  const nodes = copies.map(({ nodeId }) => nodeName(tx, nodeId)).sort();
  const where = truncatedList(nodes, NODES_SHOWN);
  const adopt = command('adopt-copy', `NODE/${name}`);
  return dataObstacle(
    `${describeData(name)} has several copies, on ${where}`,
    advise`choose one with ${adopt}`,
  );
}

export function unreportedNode(tx: ReadTx, name: string, node: Node): DataObstacle {
  const problem = `${describeData(name)} may be on ${nodeName(tx, node.id)}, which has not reported its volumes${isDown(node) ? ' and is down' : ''}`;
  const create = isBindName(name) ? [] : [command('create-empty-volume', name)];
  return awaitingNode(problem, node, [command('remove-node', node.id), ...create]);
}

export function unheardNode(tx: ReadTx, claim: VolumeClaim, node: Node): DataObstacle {
  const name = nodeName(tx, node.id);
  const problem = `${describeData(claim.volume)} may have a newer copy on ${name}, which has not reported since the cluster's state was restored`;
  return awaitingNode(problem, node, [
    command('remove-node', node.id),
    command('adopt-older-copy', claimName(tx, claim)),
  ]);
}

/** The remedy for a lost volume that has a standby copy or a backup. */
export function recoveryRemedy(tx: ReadTx, volume: string): CommandRemedy | undefined {
  const { standby, backups } = tx.get('protection', volume) ?? {};
  if (standby?.copy) return command('promote-standby', volume);
  // A restored store may not know of the latest backups.
  const mayHaveBackup = backups?.lastSuccessAt ?? policiesOf(tx.get('protection', volume)).backup;
  return mayHaveBackup && command('restore-backup', volume);
}

/** The remedy for a lost volume of which a move or a promotion has left a stale copy. */
export function earlierCopyRemedy(tx: ReadTx, claim: VolumeClaim): CommandRemedy | undefined {
  const [stale] = generationsOf(tx, claim)
    .filter((one) => copyState(one) === 'stale' && !one.isReleased && !isOnLostNode(tx, one))
    .sort((a, b) => highestGeneration(b) - highestGeneration(a));
  return stale && command('adopt-older-copy', claimName(tx, stale));
}

export function unusableCopy(
  tx: ReadTx,
  claim: VolumeClaim,
  [rival]: readonly VolumeClaim[],
): DataObstacle {
  const data = describeData(claim.volume);
  const [node, copy] = [nodeName(tx, claim.nodeId), claimName(tx, claim)];
  const adopt = command('adopt-copy', rival ? claimName(tx, rival) : copy);
  const release = command('release-volume', copy);
  const restore = isBindName(claim.volume)
    ? 'restore its files'
    : (recoveryRemedy(tx, claim.volume) ?? `restore it with "swarmctl volume import ${copy}"`);
  if (claim.isMissing) {
    const other = rival ? advise`use another copy with ${adopt}` : earlierCopyRemedy(tx, claim);
    return dataObstacle(`${data} is missing on ${node}`, alternatives([other, restore, release]));
  }
  if (isRewound(claim)) {
    const newer = recoveryRemedy(tx, claim.volume) ?? 'bring back the newer disk';
    return dataObstacle(
      `${data} on ${node} is behind its latest state, as after a boot from an older disk image`,
      advise`${newer}, or continue from the older data with ${command('adopt-older-copy', copy)}`,
    );
  }
  if (claim.isReplaced)
    return dataObstacle(
      `${data} on ${node} was replaced by other data`,
      alternatives([restore, adopt]),
    );
  const state =
    copyState(claim) === 'moving'
      ? 'is part of a move whose outcome is unknown'
      : 'is stale, and no node has reported the current copy';
  return dataObstacle(
    `${data} on ${node} ${state}`,
    advise`start or join the other node, and wait for its report. If that does not help, ${adopt} and lose any later writes, or ${release}`,
  );
}

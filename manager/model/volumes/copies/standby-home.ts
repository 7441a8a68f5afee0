// Whether the data that a standby copy protects is still at its home.

import { dataVersionOf, descends } from '../../../../common/data/lineage.ts';
import type { VolumeClaim } from '../../../../proto/gen/swarm/objects.ts';
import type { StandbyCopy } from '../../../../proto/gen/swarm/protection.ts';
import { NodeState } from '../../../../proto/gen/swarm/types.ts';
import { VolumeStamp_State as State } from '../../../../proto/gen/swarm/volumes.ts';
import type { ReadTx } from '../../../store/types.ts';
import { nodeName } from '../../nodes/node-name.ts';
import { copyState, isOnLostNode, isRewound, narrow, rivalsOf, stampOf } from '../copy-state.ts';
import { severalCopies } from '../obstacles.ts';
import { homeCopies } from './snapshot-group.ts';
import { standbyOf } from './standby.ts';

export type Home =
  | { readonly state: 'healthy'; readonly claim: VolumeClaim }
  /** A report or a user's choice is outstanding. `problem` describes the choice. */
  | { readonly state: 'unknown'; readonly claim: VolumeClaim; readonly problem?: string }
  /** The standby copy may be the last one, so nothing may change it. */
  | { readonly state: 'lost'; readonly claim?: VolumeClaim; readonly problem: string }
  | { readonly state: 'absent'; readonly claim?: undefined };

export function homeOf(tx: ReadTx, volume: string): Home {
  const copy = standbyOf(tx, volume)?.copy;
  const copies = homeCopies(tx, volume);
  const [claim] = narrow(copies, (one) => stampOf(one)?.id === copy?.dataId);
  if (!claim)
    return copy ? { state: 'lost', problem: `no node has volume ${volume}` } : { state: 'absent' };
  const node = nodeName(tx, claim.nodeId);
  const lost = (text: string): Home => ({
    state: 'lost',
    claim,
    problem: `volume ${volume} ${text}`,
  });
  if (isOnLostNode(tx, claim))
    return lost(`is on ${node}, which ${tx.get('node', claim.nodeId) ? 'is down' : 'was removed'}`);
  const state = copyState(claim);
  if (!hasReported(tx, claim.nodeId) || state === 'moving') return { state: 'unknown', claim };
  if (claim.isMissing) return lost(`is missing on ${node}`);
  if (isRewound(claim)) return lost(`on ${node} is behind its latest state`);
  if (state === 'stale') return lost(`is stale on ${node}`);
  if (claim.isReplaced || (copy && claim.stamp && !succeeds(claim, copy)))
    return lost(`on ${node} was replaced by other data`);
  const all = [...new Set([...copies, ...rivalsOf(tx, claim)])];
  if (all.length > 1)
    return { state: 'unknown', claim, problem: severalCopies(tx, volume, all).text };
  return { state: 'healthy', claim };
}

/** Whether a snapshot of `home` may replace `copy`: it is the same data, and no older. */
export function succeeds(
  home: VolumeClaim,
  copy: Pick<StandbyCopy, 'dataId' | 'generation'>,
): boolean {
  const stamp = stampOf(home);
  return stamp?.id === copy.dataId && stamp.generation >= copy.generation;
}

/** Warns if a promotion would undo a restore, an import or an adoption. */
export function predatesRestoreWarning(tx: ReadTx, volume: string): string | undefined {
  const [{ claim }, copy] = [homeOf(tx, volume), standbyOf(tx, volume)?.copy];
  const stamp = claim && stampOf(claim);
  if (!copy || stamp?.id !== copy.dataId || stamp.generation <= copy.generation) return undefined;
  // A move raises the generation too, but keeps the data.
  const moves = tx
    .find('claim', { volume })
    .map(stampOf)
    .filter((one) => one?.state === State.MOVED && one.generation >= copy.generation);
  const isRestored = claim?.isRestored && stamp.generation - copy.generation > moves.length;
  if (!isRestored && descends(dataVersionOf(stamp), copy) !== 'no') return undefined;
  return `the standby copy of ${volume} predates its last restore, import or adoption, so promoting it brings back the data from before that. To avoid this, import or restore again instead: "swarmctl backup ls ${volume}" lists the backups`;
}

/** The node is connected, and the store knows its volumes. */
export function hasReported(tx: ReadTx, nodeId: string): boolean {
  const node = tx.get('node', nodeId);
  return node?.status?.state === NodeState.READY && !node.volumesUnreported;
}

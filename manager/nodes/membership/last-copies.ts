// What the swarm loses with a node.

import { keptCopyOf } from '../../../common/data/kept-copies.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import { wording } from '../../../common/remedies/advise.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { isDown } from '../../model/nodes/nodes.ts';
import { homeCopies } from '../../model/volumes/copies/snapshot-group.ts';
import { standbyOf } from '../../model/volumes/copies/standby.ts';
import { homeOf } from '../../model/volumes/copies/standby-home.ts';
import { copyState } from '../../model/volumes/copy-state.ts';
import { describeData, recoveryRemedy } from '../../model/volumes/obstacles.ts';
import type { ReadTx } from '../../store/types.ts';

/** One "problem: remedy" for each volume whose only current copy is on the node. */
export function lastCopyWarnings(tx: ReadTx, nodeId: string): string[] {
  const node = nodeName(tx, nodeId);
  const homes = tx
    .find('claim', { nodeId })
    .filter(holdsData)
    .map((claim) => `${node} has ${describeCopy(tx, claim)}: ${remedyFor(tx, claim)}`);
  const standbys = [...tx.all('protection')].flatMap(({ id, standby }) => {
    if (standby?.copy?.nodeId !== nodeId) return [];
    const home = homeOf(tx, id);
    if (home.state !== 'lost') return [];
    return `${node} has the last copy of volume ${id}, a standby copy (${home.problem}): first run "swarmctl volume promote ${id}", and move the volume to another node`;
  });
  return [...homes.sort(), ...standbys.sort()];
}

/** A bind source is data only while a slot depends on it. */
function holdsData(claim: VolumeClaim): boolean {
  const { volume, owners, stamp, isReleased } = claim;
  if (isReleased || stamp?.isRemote || ['stale', 'missing'].includes(copyState(claim)))
    return false;
  return owners.length > 0 || (!isBindName(volume) && stamp !== undefined);
}

function describeCopy(tx: ReadTx, { volume, owners, stamp }: VolumeClaim): string {
  const original = keptCopyOf(stamp);
  if (original) {
    const homes = homeCopies(tx, original)
      .filter((home) => copyState(home) === 'current')
      .map(({ nodeId }) => nodeName(tx, nodeId));
    const live =
      homes.length > 0 ? `the live copy is on ${homes.join(', ')}` : 'it has no live copy';
    return `${volume}, a replaced copy of volume ${original} (${live})`;
  }
  const users = [...new Set(owners.map(({ service }) => service))].sort().join(', ');
  const copy = standbyOf(tx, volume)?.copy ? 'the only current copy' : 'the last copy';
  return `${copy} of ${describeData(volume)}${users && ` (used by ${users})`}`;
}

function remedyFor(tx: ReadTx, { volume, nodeId }: VolumeClaim): string {
  if (isBindName(volume)) return 'first copy its files to another node';
  const move = `"swarmctl volume move ${nodeName(tx, nodeId)}/${volume} --to NODE"`;
  if (!isDown(tx.get('node', nodeId))) return `first run ${move}`;
  const recovery = recoveryRemedy(tx, volume);
  return `start the node and run ${move}${recovery ? `, or ${wording(recovery)}` : ''}`;
}

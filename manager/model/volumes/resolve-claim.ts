import { abbreviate } from '../../../common/base/abbreviate.ts';
import { candidatesHint } from '../../../common/base/candidates.ts';
import { invalid, SwarmError } from '../../../common/base/errors.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import type { ReadTx } from '../../store/types.ts';
import { nodeName } from '../nodes/node-name.ts';
import { ownerName } from './claims.ts';
import { copyState, isOnLostNode, narrow } from './copy-state.ts';

const SHOWN_LENGTH = 200;

/** `NODE/NAME`, which `resolveClaim` accepts. */
export function claimName(tx: ReadTx, copy: Pick<VolumeClaim, 'volume' | 'nodeId'>): string {
  return `${nodeName(tx, copy.nodeId)}/${copy.volume}`;
}

/**
 * Resolves `NAME` or `NODE/NAME`. Among several matches, the only one with owners wins, or else
 * the only current one. A removed node
 * goes by its id. Throws SWM_NOT_FOUND, and SWM_INVALID_ARGUMENT for an ambiguous name.
 */
export function resolveClaim(tx: ReadTx, reference: string): VolumeClaim {
  const slash = separatorOf(reference);
  const copies = tx.find('claim', { volume: reference.slice(slash + 1) });
  const matches = slash < 0 ? copies : onNode(tx, copies, reference.slice(0, slash));
  const [first, ...others] = narrow(
    matches,
    ({ owners }) => owners.length > 0,
    (claim) => copyState(claim) !== 'stale',
    (claim) => !isOnLostNode(tx, claim) || slash < 0,
  );
  if (first && others.length === 0) return first;
  const shown = abbreviate(reference, SHOWN_LENGTH);
  const hint = candidatesHint(copies.map((claim) => describe(tx, claim)));
  if (first) {
    const message = `volume ${shown} is ambiguous (${others.length + 1} copies found): specify NODE/NAME`;
    throw invalid(message, hint);
  }
  throw new SwarmError('SWM_NOT_FOUND', `the swarm has no record of volume ${shown}`, {
    hint: copies.length > 0 ? hint : 'List the volumes with "swarmctl volume ls --cluster".',
  });
}

/** A bind source is `/PATH` or `NODE//PATH`. */
export function separatorOf(reference: string): number {
  if (reference.startsWith('/')) return -1;
  return reference.includes('//') ? reference.indexOf('//') : reference.lastIndexOf('/');
}

/** By host name or id, else by id prefix. */
function onNode(tx: ReadTx, copies: readonly VolumeClaim[], node: string): VolumeClaim[] {
  const named = copies.filter(({ nodeId }) => nodeId === node || nodeName(tx, nodeId) === node);
  if (named.length > 0 || node === '') return named;
  return copies.filter(({ nodeId }) => nodeId.startsWith(node));
}

function describe(tx: ReadTx, claim: VolumeClaim): string {
  const [owner, ...others] = claim.owners;
  const more = others.length > 0 ? ` and ${others.length} more` : '';
  return `${claimName(tx, claim)} (${owner ? ownerName(owner) : 'no owner'}${more})`;
}

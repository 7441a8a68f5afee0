// Proves that a kept copy is a duplicate, and removes it. See docs/internals/volumes.md#kept-copies.

import { conflict, isSwarmError } from '../../../common/base/errors.ts';
import type { KeptScan } from '../../../common/data/kept-copies.ts';
import { claimId } from '../../model/volumes/claims.ts';
import type { Copy } from '../holds/holds.ts';
import { type KeptContext, onNode } from './context.ts';
import { originalsFor } from './duplicates.ts';
import { type KeptRecord, keptRecord, refOf } from './inventory.ts';

/** Runs before the removal, whose answer may be lost. It prevents the removal by throwing. */
type OnProven = (original: KeptRecord) => unknown;

/** For a command that has yet to print the name of the copy that it kept. Returns the name to print, and never rejects. */
export async function settleKeptCopy(
  context: KeptContext,
  { nodeId, volume }: Copy,
): Promise<string> {
  let name = volume;
  await removeIfDuplicate(context, claimId(nodeId, volume), (original) => {
    name = original.name;
  }).catch(() => undefined);
  return name;
}

/** Returns the copy that stays in its place, if any. Rejects if one could not be compared, as while it is in use. */
export async function removeIfDuplicate(
  context: KeptContext,
  id: string,
  onProven?: OnProven,
): Promise<KeptRecord | undefined> {
  const { copy, originals } = await context.read((tx) => ({
    copy: keptRecord(tx, tx.get('claim', id)),
    originals: originalsFor(tx, id),
  }));
  if (!copy || originals.length === 0) return undefined;
  let own = await scan(context, copy, false);
  const isIdentical = async (original: KeptRecord): Promise<boolean> => {
    const other = await scan(context, original, false);
    if (other.layout !== own.layout) return false;
    if (!own.digest) own = await scan(context, copy, true);
    return own.digest === (other.digest || (await scan(context, original, true)).digest);
  };
  const errors: unknown[] = [];
  for (const original of originals) {
    if (!(await isIdentical(original).catch((error) => void errors.push(error)))) continue;
    await removeWhilePinned(context, copy, original, onProven);
    return original;
  }
  if (errors.length > 0) throw errors[0];
  return undefined;
}

async function removeWhilePinned(
  context: KeptContext,
  copy: KeptRecord,
  original: KeptRecord,
  onProven?: OnProven,
): Promise<void> {
  const own = await scan(context, copy, false);
  const { nodeId } = original.claim;
  const pinId = `${copy.id}/${own.scannedAtMs}`;
  const pinned = await onNode(context, nodeId, (node) =>
    node.pin(refOf(original), pinId, copy.stamp.kept?.keptAtMs ?? 0),
  );
  const unpin = () => onNode(context, nodeId, (node) => node.unpin(pinId)).catch(() => undefined);
  try {
    const originals = await context.read((tx) => originalsFor(tx, copy.claim.id));
    if (
      !own.digest ||
      own.digest !== pinned.digest ||
      !originals.some(({ id }) => id === original.id)
    )
      throw conflict(`${copy.name} or ${original.name} changed while they were compared`);
    await onProven?.(original);
  } catch (error) {
    await unpin();
    throw error;
  }
  await onNode(context, copy.claim.nodeId, (node) =>
    node.remove(refOf(copy), { kind: 'duplicate', own, original: pinned }),
  ).catch(async (error) => {
    // Unless the node has refused it, the request may yet arrive, so the pin runs out by itself.
    if (isSwarmError(error, 'SWM_CONFLICT', 'SWM_NOT_FOUND')) await unpin();
    throw error;
  });
  await unpin();
}

function scan(context: KeptContext, record: KeptRecord, withContent: boolean): Promise<KeptScan> {
  return onNode(context, record.claim.nodeId, (node) => node.scan(refOf(record), withContent));
}

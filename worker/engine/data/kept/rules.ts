// What install.ts requires before it deletes a kept copy.

import { conflict } from '../../../../common/base/errors.ts';
import { type KeptRef, keptCopyOf } from '../../../../common/data/kept-copies.ts';
import { isSameVersion, isStale } from '../../../../common/data/volume-stamp.ts';
import type { VolumeStamp } from '../../../../proto/gen/swarm/volumes.ts';
import type { KeptDeleteReason } from '../../volume/types.ts';

/** Throws unless `own` is the stamp of the copy that was meant, and that copy is still set aside. */
export function checkKept({ name, stamp }: KeptRef, own: VolumeStamp | undefined): void {
  if (!own || !isSameVersion(own, stamp) || !(isStale(own) || keptCopyOf(own)))
    throw conflict(`volume ${name} is no longer that kept copy`);
}

export function checkKeptRemoval(
  name: string,
  own: VolumeStamp | undefined,
  reason: KeptDeleteReason,
): void {
  checkKept({ name, stamp: reason.stamp }, own);
  if (reason.kind === 'confirmed') return;
  // An earlier release recorded no cause, and promised that its copies stay.
  // A lineage shows an export, which takes no lock and may still be reading.
  if (!keptCopyOf(own) || !own?.kept?.cause || own.lineage)
    throw conflict(`only a user may remove volume ${name}`);
  if (!reason.digest || reason.digest !== reason.originalDigest)
    throw conflict(`volume ${name} differs from the copy that stays`);
  if (!reason.isOriginalPinned())
    throw conflict(`the comparison of volume ${name} with the copy that stays has expired`);
}

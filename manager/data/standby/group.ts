// The volumes whose standby copies belong together.

import { policiesOf } from '../../model/volumes/copies/protection.ts';
import { membersOf } from '../../model/volumes/copies/snapshot-group.ts';
import { standbyOf } from '../../model/volumes/copies/standby.ts';
import { homeOf } from '../../model/volumes/copies/standby-home.ts';
import type { ReadTx } from '../../store/types.ts';

/** The members, and the owned volumes of their last snapshots: losing a volume can take it out of its group. */
export function relativesOf(tx: ReadTx, volume: string): string[] {
  const relatives = new Set(membersOf(tx, volume));
  const snapshots = [...relatives].flatMap((name) => standbyOf(tx, name)?.copy?.snapshotId ?? []);
  for (const { id, standby } of snapshots.length > 0 ? tx.all('protection') : []) {
    if (!snapshots.includes(standby?.copy?.snapshotId ?? '') || relatives.has(id)) continue;
    if (homeOf(tx, id).claim?.owners.length) relatives.add(id);
  }
  return [...relatives];
}

/** A promotion needs the group's copies from one snapshot, so one lost volume freezes them all. */
export function isGroupLost(tx: ReadTx, volume: string): boolean {
  return relativesOf(tx, volume).some((name) => homeOf(tx, name).state === 'lost');
}

/** The shortest interval of these volumes' policies, or 0. */
export function intervalOf(tx: ReadTx, volumes: readonly string[]): number {
  const all = volumes.flatMap(
    (name) => policiesOf(tx.get('protection', name)).standby?.everyMs ?? [],
  );
  return all.length > 0 ? Math.min(...all) : 0;
}

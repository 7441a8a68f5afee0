// What worker/engine/data/install.ts does to files, on a simulated disk and with the same decisions.

import { conflict, failedPrecondition } from '../../../common/base/errors.ts';
import { keptName } from '../../../common/data/backups/kept-name.ts';
import type { SnapshotSource } from '../../../common/data/backups/snapshot.ts';
import { dataVersionOf, hasLostMost } from '../../../common/data/lineage.ts';
import {
  KeptCause,
  type KeptCopy,
  KeptCopy_Reason as Reason,
  type VolumeStamp,
} from '../../../proto/gen/swarm/volumes.ts';
import type { CopySource } from '../../../worker/engine/data/install-rules.ts';
import { causeOf, isContained, stampInstalled } from '../../../worker/engine/data/install-rules.ts';
import { checkActive } from '../../../worker/engine/volume/stamp-rules.ts';
import type { FakeVolumes } from '../../unit/worker/agent/fake-volumes.ts';
import { FILE_BYTES } from './sim-volumes.ts';

export interface SimCopy {
  readonly name: string;
  readonly data: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
  readonly source: CopySource;
  readonly keptAs: string;
}

export function sizeOfLog(data: readonly string[] = []) {
  return { files: data.length, bytes: data.length * FILE_BYTES };
}

/** Counts a snapshot of an active copy of the requested data. */
export async function takeSnapshot(
  disk: FakeVolumes,
  { name, dataId, generation }: SnapshotSource,
  now: number,
) {
  if (!(await disk.stamps.verify(name))) throw failedPrecondition(`volume ${name} is missing`);
  const data = disk.contents.get(name) ?? [];
  const found = disk.stamps.get(name);
  checkActive(name, found);
  if (found?.id !== dataId || found.generation !== generation)
    throw conflict(`volume ${name} has changed`);
  const stamp = (await disk.stamps.countSnapshot(name, sizeOfLog(data), now)) ?? found;
  return { data, stamp, ...sizeOfLog(data) };
}

/** `beforeSwap` may fail, as the real swap can. */
export async function installCopies(
  disk: FakeVolumes,
  copies: readonly SimCopy[],
  beforeSwap?: (copy: SimCopy) => void,
): Promise<void> {
  for (const { name, keptAs, source, data: staged } of copies) {
    const [own, data = []] = [disk.stamps.get(name), disk.contents.get(name)];
    const isAncestor = isContained(name, own, source);
    if (data.length === 0 || (isAncestor && !hasLostMost(sizeOfLog(staged), sizeOfLog(data))))
      continue;
    if (!keptAs) throw conflict(`volume ${name} is not empty`);
    await keep(disk, { name: keptAs, stack: own?.origin?.stack }, data, {
      volume: name,
      reason: isAncestor ? Reason.EMPTIED : Reason.DIVERGED,
      version: own && dataVersionOf(own),
      backupId: '',
      cause: causeOf(source),
    });
    disk.contents.delete(name);
  }
  for (const copy of copies) {
    beforeSwap?.(copy);
    await stampInstalled(
      disk.stamps,
      copy.name,
      copy.source,
      disk.swap(copy.name, copy.data, copy.labels),
    );
  }
}

export async function keepStandbyCopy(
  disk: FakeVolumes,
  {
    name,
    snapshotId,
    stamp,
    data,
  }: { name: string; snapshotId: string; stamp: VolumeStamp; data: readonly string[] },
  reason: Reason,
): Promise<void> {
  const kept = {
    volume: name,
    reason,
    version: dataVersionOf(stamp),
    backupId: '',
    cause: KeptCause.STANDBY,
  };
  if (data.length === 0) return;
  await keep(disk, { name: keptName(name, snapshotId), stack: stamp.origin?.stack }, data, kept);
}

async function keep(
  disk: FakeVolumes,
  { name, stack = '' }: { name: string; stack: string | undefined },
  data: readonly string[],
  kept: KeptCopy,
): Promise<void> {
  await disk.create({ name, stack, isProvisional: true });
  disk.contents.set(name, [...data]);
  await disk.stamps.separate(name, kept);
}

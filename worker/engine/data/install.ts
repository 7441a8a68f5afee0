// The only code that replaces or deletes a volume's directory, or gives up a standby copy. Each function
// checks its reason, and keeps what it cannot prove to be redundant. See docs/internals/volumes.md#lineage.

import { mkdir, rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { conflict } from '../../../common/base/errors.ts';
import { keptName } from '../../../common/data/backups/kept-name.ts';
import { dataVersionOf, hasLostMost, withScaledPeak } from '../../../common/data/lineage.ts';
import { syncDirectory } from '../../../common/system/storage/atomic-file.ts';
import {
  type DataSize,
  KeptCause,
  type KeptCopy,
  KeptCopy_Reason as Reason,
  type VolumeStamp,
} from '../../../proto/gen/swarm/volumes.ts';
import { exchangePaths } from '../../runtime/system/file-syscalls.ts';
import { HeldFile, unlessMissing } from '../../runtime/system/held-file.ts';
import { removeTree } from '../files/tree/remove-tree.ts';
import { checkVolumeName } from '../names.ts';
import type { DeleteReason, VolumeInfo, VolumeTable } from '../volume/types.ts';
import { inheritWriterNames } from '../volume/writer-names.ts';
import type { CopySource } from './install-rules.ts';
import { causeOf, isContained, stampInstalled } from './install-rules.ts';
import { checkKeptRemoval } from './kept/rules.ts';
import { dataPath } from './transfer/staged-index.ts';
import { runOperation } from './transfer/transfer-process.ts';

/** A complete copy beside the volumes. */
export interface StagedCopy {
  readonly name: string;
  /** The parent of its `_data`. After the install it has what is left of the replaced volume. */
  readonly dir: string;
  readonly labels: VolumeInfo['labels'];
  readonly source: CopySource;
  /** The volume that is to keep the replaced files. If empty, files that the copy does not descend from are an error. */
  readonly keptAs: string;
  /** Its owner; by default, that of the replaced volume. */
  readonly stack?: string | undefined;
}

/** A complete standby copy that is about to be overwritten or removed. */
export interface RetiredCopy {
  readonly name: string;
  /** Its `_data`. */
  readonly path: string;
  readonly snapshotId: string;
  readonly stamp: VolumeStamp;
}

/** Runs `action` while no container can start with any of the volumes. */
export function whileAllUnused<T>(
  volumes: VolumeTable,
  [first, ...rest]: readonly { readonly name: string }[],
  action: () => Promise<T>,
): Promise<T> {
  if (!first) return action();
  return volumes.whileUnused(first.name, () => whileAllUnused(volumes, rest, action));
}

/** Throws unless `install` could keep what the copy replaces. */
export async function checkInstallable(
  volumes: VolumeTable,
  { name, keptAs, source }: Pick<StagedCopy, 'name' | 'keptAs' | 'source'>,
): Promise<void> {
  if (isContained(name, volumes.stamps.get(name), source) || !(await hasFiles(volumes, name)))
    return;
  if (!keptAs) throw conflict(`volume ${name} is not empty`, 'Restore it under another name.');
  checkVolumeName(keptAs);
  await requireVacant(volumes, name, keptAs);
}

/**
 * Within `whileAllUnused`: makes the copies the node's volumes. It can be repeated for those that a
 * crash left out. All old files leave before the first swap, so no task finds a mix of old and new.
 */
export async function install(volumes: VolumeTable, copies: readonly StagedCopy[]): Promise<void> {
  for (const copy of copies) await checkInstallable(volumes, copy);
  for (const { name, dir } of copies)
    inheritWriterNames(dataPath(dir), dataPath(volumes.directoryOf(name)));
  const measured: StagedCopy[] = [];
  for (const copy of copies) measured.push({ ...copy, source: await measuredSource(copy) });
  for (const copy of copies) {
    const { name, keptAs, source, stack } = copy;
    const own = volumes.stamps.get(name);
    if (!(await hasFiles(volumes, name))) continue;
    const isAncestor = isContained(name, own, source);
    if (isAncestor && !(await isFuller(volumes, copy))) continue;
    const kept = {
      volume: name,
      reason: isAncestor ? Reason.EMPTIED : Reason.DIVERGED,
      version: own && dataVersionOf(own),
      backupId: '',
      cause: causeOf(source),
    };
    const path = volumes.inspect(name).mountpoint;
    await keep(volumes, { path, keptAs, kept, stack: stack ?? own?.origin?.stack });
  }
  for (const copy of measured) await swapIn(volumes, copy);
}

/** Turns a standby copy into the volume `NAME.replaced-ID`. Returns whether it has moved the files. */
export async function keepStandby(
  volumes: VolumeTable,
  { name, path, snapshotId, stamp }: RetiredCopy,
  reason: Reason,
): Promise<boolean> {
  const kept = {
    volume: name,
    reason,
    version: dataVersionOf(stamp),
    backupId: '',
    cause: KeptCause.STANDBY,
  };
  if (!(await hasEntries(path))) return false;
  await keep(volumes, {
    path,
    kept,
    keptAs: keptName(name, snapshotId),
    stack: stamp.origin?.stack,
  });
  return true;
}

/** Deletes a volume's directory, once `forget` has removed its record. */
export async function deleteVolume(
  volumes: VolumeTable,
  { name, labels }: VolumeInfo,
  reason: DeleteReason,
  forget: () => Promise<void>,
): Promise<void> {
  if (reason === 'unused' && !volumes.stamps.isPrunable(name, labels))
    throw conflict(`volume ${name} may have data that exists nowhere else`);
  if (typeof reason === 'object') checkKeptRemoval(name, volumes.stampOf(name), reason);
  await forget();
  const parent = HeldFile.at(volumes.dir);
  await removeTree(parent, name).finally(() => parent.close());
}

/** Makes a volume whose `_data` is gone a new, empty one. Does nothing if it has returned. */
export function recreateMissing(volumes: VolumeTable, name: string): Promise<void> {
  return volumes.whileUnused(name, async () => {
    const { mountpoint } = volumes.inspect(name);
    await mkdir(volumes.directoryOf(name), { recursive: true, mode: 0o755 });
    await volumes.stamps.renew(name, () => mkdir(mountpoint, { mode: 0o755 }));
  });
}

export async function hasFiles(volumes: VolumeTable, name: string): Promise<boolean> {
  return volumes.has(name) && hasEntries(volumes.inspectPlain(name).mountpoint);
}

/** Whether the copy that a move left here is the last full one, because the data was emptied elsewhere. */
async function isFuller(
  volumes: VolumeTable,
  { name, dir, keptAs, source }: StagedCopy,
): Promise<boolean> {
  if (!keptAs || (source.kind === 'standby' && source.sharesFiles)) return false;
  return hasLostMost(
    ...(await Promise.all([sizeOf(dataPath(dir)), sizeOf(volumes.inspect(name).mountpoint)])),
  );
}

/** The copy's source, with a peak that later sizes on this disk can be compared to. */
async function measuredSource({ dir, source }: StagedCopy): Promise<CopySource> {
  const before = source.kind === 'backup' ? source.lineage : source.stamp?.lineage;
  const original = source.kind === 'move' ? source.sourceSize : before?.size;
  if (!before || !original) return source;
  // A failed measurement must not block a recovery: the old peak risks only a false warning.
  const size = await sizeOf(dataPath(dir)).catch(() => original);
  const lineage = withScaledPeak(before, original, size);
  if (source.kind === 'backup') return { ...source, lineage };
  return source.stamp ? { ...source, stamp: { ...source.stamp, lineage } } : source;
}

function sizeOf(dir: string): Promise<DataSize> {
  return runOperation('summarize', { dir }, { signal: new AbortController().signal });
}

async function hasEntries(path: string): Promise<boolean> {
  const dir = unlessMissing(() => HeldFile.at(path));
  return dir !== undefined && !(await dir.isEmpty().finally(() => dir.close()));
}

async function swapIn(
  volumes: VolumeTable,
  { name, dir, labels, source }: StagedCopy,
): Promise<void> {
  const volume = { ...(await volumes.create({ name, labels, isProvisional: true })), labels };
  await stampInstalled(volumes.stamps, name, source, async (entry) => {
    const own = volumes.directoryOf(name);
    await volumes.prepare(volume, dir, entry);
    await mkdir(own, { recursive: true });
    exchangePaths(dir, own);
    await Promise.all([syncDirectory(dirname(own)), syncDirectory(dirname(dir))]);
  });
}

/**
 * Makes `path` the files of a new volume that no slot uses and no prune removes, with one rename. Their
 * volume is then missing rather than empty, so no pinned task starts with it after a crash.
 */
async function keep(
  volumes: VolumeTable,
  {
    path,
    keptAs,
    kept,
    stack,
  }: { path: string; keptAs: string; kept: KeptCopy; stack: string | undefined },
): Promise<void> {
  await requireVacant(volumes, kept.volume, keptAs);
  await volumes.whileUnused(keptAs, async () => {
    const labels: Record<string, string> = stack ? { [STACK_LABEL]: stack } : {};
    const { createdAt, mountpoint } = await volumes.create({
      name: keptAs,
      labels,
      isProvisional: true,
    });
    await volumes.stamps.separate(keptAs, { ...kept, keptAtMs: Math.floor(createdAt) });
    await rename(path, mountpoint);
    for (const dir of [volumes.directoryOf(keptAs), dirname(path)]) await syncDirectory(dir);
  });
}

async function requireVacant(volumes: VolumeTable, name: string, keptAs: string): Promise<void> {
  if (!(await hasFiles(volumes, keptAs))) return;
  const message = `cannot keep the data of volume ${name}: volume ${keptAs} already exists`;
  throw conflict(message, 'Remove that volume, and try again.');
}

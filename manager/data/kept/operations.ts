// Listing and removing kept copies for a user.

import type { Caller } from '../../../common/api/access/roles.ts';
import type { KeptCopies, KeptCopyObject } from '../../../common/api/data/kept-copies.ts';
import { errorMessage, failedPrecondition, SwarmError } from '../../../common/base/errors.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { safeCount } from '../../../common/base/safe-count.ts';
import type { CopyFacts } from '../../../common/data/kept-copies.ts';
import { isStale } from '../../../common/data/volume-stamp.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { mayShrink } from '../../model/volumes/copies/lineage.ts';
import { copyOwnership, volumeOwnership } from '../../model/volumes/ownership.ts';
import type { ReadTx } from '../../store/types.ts';
import { type KeptContext, onNode } from './context.ts';
import {
  copyProblem,
  describeKept,
  type KeptMounts,
  type KeptRecord,
  keptMounts,
  keptRecord,
  keptRecords,
  liveCopyOf,
  liveProblem,
  nodeProblem,
  orphanedStandbys,
  refOf,
  withOverride,
} from './inventory.ts';

/** A volume with a few small files can halve with any restore. */
const MINOR_LOSS_BYTES = 1024 * 1024;

type Select = (copy: KeptCopyObject, tx: ReadTx) => boolean;

interface Measurements {
  readonly atMs: number;
  /** By claim ID. */
  readonly facts: Map<string, CopyFacts | null>;
  /** By node ID. */
  readonly errors: Map<string, string>;
}

/** A deployer must own the volume too: after a handover its copies protect the new owner. */
export function ownsKeptCopy(tx: ReadTx, { Role, Stacks }: Caller, copy: KeptCopyObject): boolean {
  if (Role === 'admin') return true;
  const own = copyOwnership(tx, copy.Node.ID, copy.Name);
  return [own, volumeOwnership(tx, copy.Volume) ?? own].every(
    (owner) => owner?.stack && (!Stacks || Stacks.includes(owner.stack)),
  );
}

export async function listKeptCopies(
  context: KeptContext,
  select: Select = () => true,
): Promise<KeptCopies> {
  const records = await context.read((tx) =>
    keptRecords(tx).filter((record) => select(describeKept(tx, record), tx)),
  );
  const measured = await measure(context, records);
  return context.read((tx) => ({
    Copies: [
      ...assessAll(tx, records, measured),
      ...orphanedStandbys(tx).filter((copy) => select(copy, tx)),
    ],
    Warnings: [...tx.all('node')].flatMap(({ id }) => {
      const error = measured.errors.get(id);
      return (
        nodeProblem(tx, id) ?? (error ? `node ${nodeName(tx, id)} did not answer: ${error}` : [])
      );
    }),
  }));
}

/** Repeats the checks of the list, and returns the removed copy. */
export async function removeKeptCopy(
  context: KeptContext,
  id: string,
  select: Select = () => true,
): Promise<KeptCopyObject> {
  const record = await context.read((tx) =>
    keptRecords(tx).find((one) => one.id === id && select(describeKept(tx, one), tx)),
  );
  const measured = await measure(context, record ? [record] : []);
  const copy = record && (await context.read((tx) => assess(tx, record, measured, keptMounts(tx))));
  if (!copy) throw new SwarmError('SWM_NOT_FOUND', 'the copy is gone, or is no longer a kept copy');
  if (copy.Spared) throw failedPrecondition(copy.Spared);
  await onNode(context, copy.Node.ID, (node) => node.remove(refOf(record), { kind: 'confirmed' }));
  return copy;
}

/** Also asks for the live copies, since the records lag behind a failure. */
async function measure(
  context: KeptContext,
  records: readonly KeptRecord[],
): Promise<Measurements> {
  const claims = await context.read((tx) =>
    records
      .flatMap((record) => [record.claim, liveCopyOf(tx, record) ?? []].flat())
      .filter(({ nodeId }) => !nodeProblem(tx, nodeId)),
  );
  const measured: Measurements = { atMs: context.clock.now(), facts: new Map(), errors: new Map() };
  const measureAll = async (own: readonly VolumeClaim[]): Promise<void> => {
    for (const { id, nodeId, volume } of new Set(own))
      measured.facts.set(id, await onNode(context, nodeId, (node) => node.measure(volume)));
  };
  await Promise.all(
    Array.from(
      groupBy(claims, ({ nodeId }) => nodeId),
      ([nodeId, own]) =>
        measureAll(own).catch((error) => measured.errors.set(nodeId, errorMessage(error))),
    ),
  );
  return measured;
}

function assessAll(
  tx: ReadTx,
  records: readonly KeptRecord[],
  measured: Measurements,
): KeptCopyObject[] {
  const mounts = keptMounts(tx);
  return records.flatMap((record) => assess(tx, record, measured, mounts) ?? []);
}

/** Undefined if the copy has gone or changed meanwhile. */
function assess(
  tx: ReadTx,
  { id, claim }: KeptRecord,
  { atMs, facts }: Measurements,
  mounts: KeptMounts,
): KeptCopyObject | undefined {
  const [record, own] = [keptRecord(tx, tx.get('claim', claim.id)), facts.get(claim.id)];
  if (record?.id !== id || own === null) return undefined;
  const copy = {
    ...describeKept(tx, record, own?.sinceMs),
    Size: own && safeCount(own.bytes),
    Spared: copyProblem(tx, record, mounts) ?? liveProblem(tx, record, atMs),
  };
  const live = facts.get(liveCopyOf(tx, record)?.id ?? '');
  const spared = (reason: string): KeptCopyObject => ({ ...copy, Spared: copy.Spared ?? reason });
  if (!own) return spared(`node ${copy.Node.Name} is unreachable`);
  if (!live)
    return spared(`the live copy ${copy.Live} is ${live === null ? 'missing' : 'unreachable'}`);
  // A stale copy has only the containers of finished tasks, which go with it.
  if (own.hasContainers && !isStale(record.stamp)) return spared('a container uses it');
  if (live.bytes * 2 >= own.bytes || mayShrink(tx, record.volume)) return copy;
  // No alert notices a loss by an import, or without a policy. An emptied volume has been adopted by now.
  const isMinor = copy.MayHaveUniqueWrites && own.bytes - live.bytes < MINOR_LOSS_BYTES;
  if (isMinor || copy.Cause === 'emptied') return copy;
  const reason = withOverride(tx, claim, `the live copy ${copy.Live} has less than half its size`);
  return { ...spared(reason), MayHaveUniqueWrites: true };
}

// The owner that a write gives an object.

import { SHARED_LABEL } from '../../common/api/access/roles.ts';
import { conflict, type SwarmError } from '../../common/base/errors.ts';
import type { Config } from '../../proto/gen/swarm/objects.ts';
import type { RequestOrigin } from '../../proto/gen/swarm/origin.ts';
import { Owner } from '../../proto/gen/swarm/owners.ts';
import { seriesOf, storedVersions, versionIn } from '../model/file-versions.ts';
import { raiseRequiredLevel, supportsLevel } from '../model/nodes/cluster-level.ts';
import {
  describeOwner,
  OWNERS_FEATURE_LEVEL,
  type OwnedKind,
  type OwnedObject,
  ownerRecordOf,
  owningStack,
} from '../model/owners.ts';
import { nameOf } from '../model/specs/specs.ts';
import { stackOf } from '../store/index-keys.ts';
import { refuseTakenName } from '../store/transaction.ts';
import type { FileKind, ObjectTypes, ReadTx, WriteTx } from '../store/types.ts';
import { restrictedCaller } from './origin.ts';

/**
 * A new object belongs to the stack in its label, which the policy has checked, or to the owner of its
 * series. Throws SWM_CONFLICT if it would join or shadow another owner's series.
 */
export function withOwner<K extends OwnedKind>(
  tx: WriteTx,
  kind: K,
  object: ObjectTypes[K],
  origin?: RequestOrigin,
): ObjectTypes[K] {
  const stored = tx.get(kind, object.id);
  const series = isFile(kind) ? joinedSeries(tx, kind, object as Config) : undefined;
  if (stored && !series)
    return { ...object, owner: updatedOwner(tx, kind, stored, object, origin) };
  if (!supportsLevel(tx, OWNERS_FEATURE_LEVEL)) return object;
  const owner = series ? ownerRecordOf('config', series) : ownerRecordOf(kind, object);
  return { ...object, owner: pinned(tx, owner, stackOf(kind, object)) };
}

/** An admin's change of the stack label hands the object over, unless that would split a series. */
function updatedOwner(
  tx: WriteTx,
  kind: OwnedKind,
  stored: OwnedObject,
  object: OwnedObject,
  origin: RequestOrigin | undefined,
): Owner | undefined {
  const shares = ({ spec }: OwnedObject) => spec?.annotations?.labels[SHARED_LABEL];
  const isReshared = shares(object) !== shares(stored) && !restrictedCaller(origin);
  const base = (one: OwnedObject) => versionIn(one as Config).base;
  const kept = stored.owner && {
    ...stored.owner,
    unsharedWith: isReshared ? [] : stored.owner.unsharedWith,
    isDetached: stored.owner.isDetached && base(object) === base(stored),
  };
  const label = stackOf(kind, object);
  if (label === stackOf(kind, stored)) return kept;
  if (!supportsLevel(tx, OWNERS_FEATURE_LEVEL)) return undefined;
  const owner = kept ?? ownerRecordOf(kind, stored);
  const hasOtherVersions = isFile(kind) && seriesOf(tx, kind, stored as Config).length > 1;
  if (restrictedCaller(origin) || hasOtherVersions) return pinned(tx, owner, label);
  return Owner.fromPartial({ ...owner, stack: label, undecided: '' });
}

/** An older manager would drop the owner, and the label would then decide. */
function pinned(tx: WriteTx, owner: Owner, label = ''): Owner {
  if (owner.stack === label) return owner;
  raiseRequiredLevel(tx, OWNERS_FEATURE_LEVEL);
  return { ...owner, isAssigned: true };
}

/** The latest version of the series that this write adds `file` to. */
function joinedSeries(tx: ReadTx, kind: FileKind, file: Config): Config | undefined {
  const stored: Config | undefined = tx.get(kind, file.id);
  const [name, { base }] = [nameOf(file.spec), versionIn(file)];
  if (stored && versionIn(stored).base === base) return undefined;
  // Docker's clients match the message of this conflict.
  refuseTakenName(tx, kind, file);
  const stack = owningStack('config', stored ?? file);
  const isForeign = (other: Config) => owningStack('config', other) !== stack;
  // Docker's clients know no versions, and would mount this object in place of the series.
  const shadowed = tx
    .find(kind, { versionOf: name })
    .find((other) => !other.owner?.isDetached && isForeign(other));
  if (shadowed && !stored) throw foreignSeries(kind, shadowed);
  const [latest] = storedVersions(tx, kind, base);
  if (!latest) return undefined;
  const inherits = !stored && (stack === undefined || stack === stackOf(kind, latest));
  if (isForeign(latest) && !inherits) throw foreignSeries(kind, latest);
  return latest;
}

function foreignSeries(kind: FileKind, version: Config): SwarmError {
  const { base } = versionIn(version);
  const owner = describeOwner(owningStack('config', version));
  return conflict(
    `${kind} ${base} already exists, as ${nameOf(version.spec)}, and belongs to ${owner}`,
    'Use another name, or hand it over with "swarmctl owner set".',
  );
}

function isFile(kind: OwnedKind): kind is FileKind {
  return kind === 'secret' || kind === 'config';
}

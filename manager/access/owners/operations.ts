// An admin's changes of ownership: handing over, sharing and unsharing.

import { isDeepStrictEqual } from 'node:util';
import { isOwnerKind, OWNER_KINDS, type OwnerKind } from '../../../common/api/access/owners.ts';
import { invalid } from '../../../common/base/errors.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { USER_LIMITS } from '../../../common/limits/users.ts';
import type { Empty } from '../../../proto/gen/swarm/control.ts';
import type { Config, Network, Service } from '../../../proto/gen/swarm/objects.ts';
import type { Owner, SetOwnerRequest, ShareRequest } from '../../../proto/gen/swarm/owners.ts';
import { requireLevel } from '../../admission/feature-gate.ts';
import { validateStackName } from '../../admission/names.ts';
import { PREDEFINED_LABEL } from '../../admission/network.ts';
import { type ControlContext, writeOnce } from '../../admission/write.ts';
import {
  labelledVersions,
  latestVersion,
  seriesOf,
  storedVersions,
  versionIn,
} from '../../model/file-versions.ts';
import { isIngress } from '../../model/networks/networks.ts';
import { raiseRequiredLevel } from '../../model/nodes/cluster-level.ts';
import {
  OWNERS_FEATURE_LEVEL,
  type OwnedKind,
  type OwnedObject,
  ownerRecordOf,
  sharesOf,
} from '../../model/owners.ts';
import { resolveObject } from '../../model/resolve.ts';
import { nameOf } from '../../model/specs/specs.ts';
import {
  setVolumeOwner,
  shareVolume,
  unshareVolume,
  volumeOwnership,
} from '../../model/volumes/ownership.ts';
import { fileBytes } from '../../store/encoding/sizes.ts';
import type { FileKind, ReadTx, WriteTx } from '../../store/types.ts';

/** Both are below the limits of one transaction. */
const VERSIONS_PER_WRITE = 100;
const BYTES_PER_WRITE = 1024 * 1024;

interface Change {
  /** Runs in the first transaction only. */
  readonly check?: (tx: ReadTx) => void;
  readonly ofVolume: (tx: WriteTx) => void;
  /** Idempotent. */
  readonly ofObject: (owner: Owner, object: OwnedObject, tx: ReadTx) => Partial<Owner>;
}

/** Hands over an object, a whole series or a volume. Throws SWM_NOT_FOUND, SWM_INVALID_ARGUMENT. */
export async function setOwner(context: ControlContext, request: SetOwnerRequest): Promise<Empty> {
  const { name, stack } = request;
  const kind = checkedKind(request.kind);
  if (stack !== '') validateStackName(stack);
  return apply(context, kind, name, {
    ofVolume: (tx) => setVolumeOwner(tx, name, stack || undefined),
    ofObject({ isDetached }, object, tx) {
      if (!isDetached) return { stack, undecided: '' };
      const [latest] = storedVersions(tx, kind as FileKind, versionIn(object as Config).base);
      const isForeign = latest !== undefined && ownerRecordOf('config', latest).stack !== stack;
      return { stack, undecided: '', isDetached: isForeign };
    },
  });
}

export async function shareObject(context: ControlContext, request: ShareRequest): Promise<Empty> {
  const { name, stacks } = request;
  const extended = (before: readonly string[] = []) => {
    const after = [...new Set([...before, ...stacks])].sort();
    checkLimit(USER_LIMITS.shares, 'Stacks', after.length);
    return after;
  };
  return apply(context, checkedShare(request), name, {
    ofVolume(tx) {
      extended(volumeOwnership(tx, name)?.sharedWith);
      shareVolume(tx, name, stacks);
    },
    ofObject: ({ sharedWith }) => ({ sharedWith: extended(sharedWith) }),
  });
}

/** Services that use the object keep it, but their deployers can no longer change or enter them. */
export async function unshareObject(
  context: ControlContext,
  request: ShareRequest,
): Promise<Empty> {
  const { name, stacks } = request;
  return apply(context, checkedShare(request), name, {
    check: (tx) => requireShared(tx, request),
    ofVolume: (tx) => unshareVolume(tx, name, stacks),
    ofObject(owner, { spec }) {
      const labels = spec?.annotations?.labels;
      const revoked = [...owner.unsharedWith, ...stacks];
      return {
        sharedWith: owner.sharedWith.filter((stack) => !stacks.includes(stack)),
        unsharedWith: sharesOf(undefined, labels).filter((stack) => revoked.includes(stack)),
      };
    },
  });
}

/** A misspelled stack would otherwise keep its access unnoticed. */
function requireShared(tx: ReadTx, { kind, name, stacks }: ShareRequest): void {
  const shares = currentShares(tx, checkedKind(kind), name);
  if (!shares) return;
  if (shares.includes('*') && !stacks.includes('*')) {
    throw invalid(
      `${kind} ${name} is shared with all stacks`,
      `Share it with the stacks that need it, and then unshare '*'.`,
    );
  }
  const unknown = stacks.find((stack) => !shares.includes(stack));
  if (unknown === undefined) return;
  throw invalid(
    `${kind} ${name} is not shared with ${unknown}`,
    `It is shared with: ${[...new Set(shares)].join(', ') || 'no stack'}.`,
  );
}

function currentShares(tx: ReadTx, kind: OwnerKind, name: string): string[] | undefined {
  if (kind !== 'volume')
    return targetsOf(tx, kind, name).flatMap(({ owner, spec }) =>
      sharesOf(owner, spec?.annotations?.labels),
    );
  const volume = volumeOwnership(tx, name);
  return volume && [...volume.sharedWith, ...volume.grantedTo];
}

/** A large series takes several transactions. A repeated request completes an interrupted one. */
async function apply(
  context: ControlContext,
  kind: OwnerKind,
  name: string,
  change: Change,
): Promise<Empty> {
  let isDone = false;
  const write = (tx: WriteTx) => {
    const level = OWNERS_FEATURE_LEVEL;
    requireLevel(tx, { name: 'a change of ownership', level, scope: 'managers' });
    raiseRequiredLevel(tx, level);
    if (kind === 'volume') change.ofVolume(tx);
    isDone = kind === 'volume' || writeOwners(tx, kind, name, change);
    return name;
  };
  await writeOnce(context, (tx) => {
    change.check?.(tx);
    return write(tx);
  });
  while (!isDone) await context.store.update(write);
  return {};
}

/** False if some versions did not fit. */
function writeOwners(tx: WriteTx, kind: OwnedKind, name: string, { ofObject }: Change): boolean {
  let [count, bytes] = [0, 0];
  for (const object of targetsOf(tx, kind, name)) {
    const before = ownerRecordOf(kind, object);
    const owner = { ...before, ...ofObject(before, object, tx), isAssigned: true };
    if (isDeepStrictEqual(owner, before)) continue;
    if (kind === 'secret' || kind === 'config') bytes += fileBytes((object as Config).spec);
    if (count > 0 && (count === VERSIONS_PER_WRITE || bytes > BYTES_PER_WRITE)) return false;
    tx.update(kind, { ...object, owner });
    count++;
  }
  return true;
}

function targetsOf(tx: ReadTx, kind: OwnedKind, name: string): OwnedObject[] {
  if (kind === 'service') return withPreStartJobs(tx, resolveObject(tx, kind, name));
  if (kind === 'network') return [checkedNetwork(resolveObject(tx, kind, name))];
  const file = latestVersion(tx, kind, name);
  // Whatever their owners, which differ after an interrupted handover.
  const attached = labelledVersions(tx, kind, versionIn(file).base).filter(
    ({ owner }) => owner && !owner.isDetached,
  );
  return [...new Set([...seriesOf(tx, kind, file), ...(attached.includes(file) ? attached : [])])];
}

/** The jobs have the service's secrets and volumes. */
function withPreStartJobs(tx: ReadTx, service: Service): Service[] {
  const name = nameOf(service.spec);
  return [
    service,
    ...[...tx.all('service')].filter(({ stackStamp }) => stackStamp?.preStartOf === name),
  ];
}

function checkedNetwork(network: Network): Network {
  if (!isIngress(network) && !network.spec?.annotations?.labels[PREDEFINED_LABEL]) return network;
  throw invalid(
    `network ${nameOf(network.spec)} belongs to the nodes, and cannot be handed over or shared`,
    'Create an overlay network for the stacks.',
  );
}

function checkedKind(kind: string): OwnerKind {
  if (isOwnerKind(kind)) return kind;
  throw invalid(`Kind must be one of ${OWNER_KINDS.join(', ')}`);
}

function checkedShare({ kind, stacks }: ShareRequest): OwnerKind {
  if (kind === 'service') throw invalid('a service cannot be shared', 'Share one of its networks.');
  if (stacks.length === 0) throw invalid('Stacks must name a stack, or be "*" for all stacks');
  checkLimit(USER_LIMITS.shares, 'Stacks', stacks.length);
  for (const stack of stacks) if (stack !== '*') validateStackName(stack);
  return checkedKind(kind);
}
